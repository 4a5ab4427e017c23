package io.sandstore.experiment.internal.runner;

import io.sandstore.bench.internal.load.Shell;
import io.sandstore.replication.Profile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** What an experiment ran on, so that its figures can be compared with others. */
public record Machine(Shell shell) {

  /** Prints the sources that are newer than the last jar or stamp of a build. */
  private static final String NEWER_THAN_BUILD =
      """
      cd "$1"
      built=$(ls -td tools/cli/target/lib/.built tools/cli/target/lib/sandstore-*.jar 2>/dev/null | head -1)
      [ -z "$built" ] || find . \\( -name .git -o -name target \\) -prune -o -type f -path '*/src/main/*' -newer "$built" -print
      """;

  /**
   * Returns facts by name. The one named {@code diskLabel} describes the storage of {@code disk}.
   */
  public Map<String, String> describe(String diskLabel, Path disk, List<String> profiles)
      throws IOException {
    Map<String, String> all = new LinkedHashMap<>();
    all.put("processor", processor());
    all.put("memory", memory());
    all.put("system", shell.run("uname", "-sr"));
    all.put(
        shell.equals(Shell.HERE) ? "Java" : "Java of the client",
        System.getProperty("java.vm.name") + " " + Runtime.version());
    all.put(diskLabel, fileSystem(disk) + " on " + withModel(device(disk)));
    all.put("commit", commit(Checkout.resolve("")));
    profiles.forEach(name -> all.put("profile " + name, Profile.named(name).id()));
    temperature().ifPresent(value -> all.put("temperature at the begin", value));
    return all;
  }

  private String processor() throws IOException {
    String model =
        shell.ask("grep", "-m1", "^model name", "/proc/cpuinfo").replaceFirst(".*?: *", "");
    String cores = shell.script("nproc || getconf _NPROCESSORS_ONLN");
    return (model.isEmpty() ? shell.run("uname", "-m") : model) + ", " + cores + " cores";
  }

  private String memory() throws IOException {
    String total = shell.ask("head", "-1", "/proc/meminfo").replaceAll("[^0-9]", "");
    return total.isEmpty() ? "unknown" : "%.1f GiB".formatted(Long.parseLong(total) / 1048576.0);
  }

  /** The type of what a directory lies on. This machine may be a Mac, which has no findmnt. */
  public String fileSystem(Path directory) throws IOException {
    return shell.equals(Shell.HERE)
        ? Files.getFileStore(directory).type()
        : mount(directory, "FSTYPE");
  }

  public String device(Path directory) throws IOException {
    return mount(directory, "SOURCE");
  }

  /** Returns MAJOR:MINOR of a directory's file system. */
  public String deviceNumber(Path directory) throws IOException {
    return mount(directory, "MAJ:MIN");
  }

  private String mount(Path directory, String column) throws IOException {
    return shell.ask(
        "findmnt", "--noheadings", "--nofsroot", "--output", column, "-T", directory.toString());
  }

  private String withModel(String device) throws IOException {
    String model = shell.ask("lsblk", "--noheadings", "--nodeps", "--output", "MODEL", device);
    return model.isEmpty() ? device : device + " (" + model + ")";
  }

  /** Describes the code that a checkout's jars contain. */
  static String commit(Path root) throws IOException {
    String checkout = root.toString();
    String commit = Shell.HERE.ask("git", "-C", checkout, "rev-parse", "--short=12", "HEAD");
    if (commit.isEmpty()) {
      return "unknown: not a checkout";
    }
    if (!Shell.HERE.script(NEWER_THAN_BUILD, checkout).isEmpty()) {
      return "unknown: the build is older than the sources of " + commit + "; run 'make build'";
    }
    Shell git = Shell.HERE.through("git", "-C", checkout);
    String changed = git.run("status", "--porcelain", "-uno");
    String added = git.run("ls-files", "--others", "--exclude-standard", "*/src/main/*");
    return (changed + added).isEmpty() ? commit : commit + " with changes";
  }

  /** The warmest place that the kernel tells of: a hot machine slows down. */
  private Optional<String> temperature() throws IOException {
    return shell
        .script("cat /sys/class/thermal/*/temp || true")
        .lines()
        .filter(line -> line.matches("[0-9]{4,6}"))
        .map(line -> Integer.parseInt(line) / 1000)
        .max(Integer::compare)
        .map(degrees -> degrees + " °C");
  }
}
