package io.sandstore.experiment;

import io.sandstore.bench.internal.load.Shell;
import io.sandstore.experiment.internal.runner.Checkout;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Builds, pushes and identifies the images of an experiment on Kubernetes. */
final class Images {

  private static final String FLOW =
      Checkout.resolve("deploy/flows/experiment-image.sh").toString();
  private static final Pattern VERSION = Pattern.compile(".*\\(commit (\\w+)(-dirty)?\\)");

  /**
   * An image in a registry.
   *
   * @param reference with its digest, so that a later push does not change it
   * @param commit as the program in the image reports it
   */
  record Image(String reference, String commit) {

    /** Parses the lines that the flow writes. */
    static Image parse(List<String> lines) {
      Matcher version = VERSION.matcher(lines.getLast());
      if (!version.matches()) {
        return new Image(lines.getFirst(), "unknown");
      }
      return new Image(
          lines.getFirst(), version.group(1) + (version.group(2) == null ? "" : " with changes"));
    }
  }

  private Images() {}

  static Image ofCheckout() throws IOException {
    return provide("checkout");
  }

  /** Returns true if a name of {@code --versions} is an image. Git allows no colon in a name. */
  static boolean isReference(String name) {
    return name.contains(":");
  }

  /** Pins an image in a registry to its present digest. */
  static Version version(String reference) throws IOException {
    Image image = provide("image", reference);
    String tag = reference.replaceFirst("@.*", "").replaceFirst(".*[/:]", "");
    String digest = image.reference().replaceFirst(".*:", "");
    return new Version(
        "%s@%.8s".formatted(tag, digest), image.reference(), "commit " + image.commit());
  }

  /** Returns the image of a version, and builds it if the version is a git tree. */
  static String of(Version version) throws IOException {
    return isReference(version.source())
        ? version.source()
        : provide("tree", version.source(), version.label()).reference();
  }

  /**
   * Returns the image of the Python workloads.
   *
   * @throws IllegalArgumentException if they reject an option of the plan
   */
  static String ofWorkloads(WorkloadPlan plan) throws IOException {
    String image = provide("workloads").reference();
    plan.check(Shell.HERE.through(FLOW, "--check", image));
    return image;
  }

  /** Shows the progress. A build may outlast the limit of {@link Shell}; the flow has its own. */
  private static Image provide(String... arguments) throws IOException {
    Path result = Files.createTempFile("sandstore-image", ".txt");
    try {
      List<String> command =
          Stream.concat(Stream.of(FLOW, result.toString()), Stream.of(arguments)).toList();
      Process process = new ProcessBuilder(command).inheritIO().start();
      Runtime.getRuntime().addShutdownHook(new Thread(process::destroy));
      if (process.waitFor() != 0) {
        throw new IOException("cannot provide an image; the reason is above");
      }
      return Image.parse(Files.readAllLines(result));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IOException("interrupted", e);
    } finally {
      Files.delete(result);
    }
  }
}
