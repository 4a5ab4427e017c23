package io.sandstore.experiment.internal.runner;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * The files that {@code make benchmarks} generates: the benchmark page, its plots and the README's
 * comparison. They depend only on the results and on the templates in testing/benchmarks.
 *
 * @param root the checkout
 */
public record Publication(Path root) {

  private static final String README = "README.md";
  private static final String BEGIN = "<!-- Begin of the output of `make benchmarks`. -->\n";
  private static final String END = "<!-- End of the output of `make benchmarks`. -->\n";

  /** May be from another run, because their sections state their own commit and machine. */
  private static final List<String> SEPARATE_STEPS =
      List.of("slow-link", "device", "s3-one-replica", "profiles", "workspaces", "agents");

  /** Facts that must be equal in all other results. */
  private static final List<String> SHARED =
      List.of("commit", "processor", "memory", "system", "Java", "disk");

  /** Returns the file with the results that the committed page shows. */
  public ResultFile resultFile() {
    return new ResultFile(root.resolve("docs/figures/benchmarks.json"));
  }

  /** Reads each file STEP.json of a run, and names its result after the step. */
  public static List<Result> readRun(Path directory) throws IOException {
    List<Result> results = new ArrayList<>();
    try (Stream<Path> files = Files.list(directory)) {
      for (Path file : files.filter(each -> each.toString().endsWith(".json")).sorted().toList()) {
        String step = directory.relativize(file).toString().replaceFirst("\\.json$", "");
        for (Result read : new ResultFile(file).read()) {
          results.add(
              new Result(step, read.setup(), read.peers(), read.baselines(), read.samples()));
        }
      }
    }
    return results;
  }

  /** Returns the published results, with that of one step taken from a run. */
  public List<Result> withStep(String step, List<Result> run) throws IOException {
    List<Result> results = new ArrayList<>(resultFile().read());
    results.removeIf(result -> result.name().equals(step));
    results.add(
        run.stream()
            .filter(result -> result.name().equals(step))
            .findFirst()
            .orElseThrow(
                () -> new IllegalArgumentException("the run has no result of the step " + step)));
    return results;
  }

  /**
   * Returns the text of each generated file by its path in the checkout.
   *
   * @throws IllegalArgumentException unless the results are one complete run without errors, of one
   *     commit on one machine
   */
  public Map<String, String> generate(List<Result> results) throws IOException {
    for (Result result : results) {
      requirePublishable(
          result, SEPARATE_STEPS.contains(result.name()) ? result : results.getFirst());
    }
    return render(results);
  }

  /** Writes the generated files and the results, or nothing if {@link #generate} fails. */
  public void publish(List<Result> results) throws IOException {
    write(root, generate(results));
    resultFile().write(results);
  }

  /** Writes the files below another directory. Accepts the results of a quick run. */
  public void preview(List<Result> results, Path directory) throws IOException {
    write(directory, render(results));
  }

  private static void requirePublishable(Result result, Result first) {
    String step = result.name();
    if (result.setup().containsKey(Runner.QUICK)) {
      throw new IllegalArgumentException(
          "the step %s ran in quick mode: run 'make benchmarks' without QUICK".formatted(step));
    }
    if (!result.fact("commit").matches("[0-9a-f]+")) {
      throw new IllegalArgumentException(
          "the step %s did not measure a commit (%s): commit, then run 'make benchmarks'"
              .formatted(step, result.fact("commit")));
    }
    for (String key : SHARED) {
      if (!result.fact(key).equals(first.fact(key))) {
        throw new IllegalArgumentException(
            "the results are not of one run: the %s is '%s' in the step %s, but '%s' in %s"
                .formatted(key, first.fact(key), first.name(), result.fact(key), step));
      }
    }
  }

  private Map<String, String> render(List<Result> results) throws IOException {
    for (Result result : results) {
      if (result.samples().stream().anyMatch(sample -> sample.unit().equals(Run.ERRORS))) {
        throw new IllegalArgumentException(
            "operations failed in the step %1$s: repeat it with 'make benchmarks ONLY=%1$s'"
                .formatted(result.name()));
      }
    }
    Template template = new Template(results);
    Map<String, String> files = new TreeMap<>();
    files.put("docs/benchmarks.md", template.fill(source("page.md.in")));
    files.put(README, readmeWith(template.fill(source("readme.md.in"))));
    template.plots().forEach((path, svg) -> files.put("docs/" + path, svg));
    return files;
  }

  private String source(String name) throws IOException {
    return Files.readString(root.resolve("testing/benchmarks").resolve(name));
  }

  private String readmeWith(String block) throws IOException {
    String text = Files.readString(root.resolve(README));
    int begin = text.indexOf(BEGIN);
    int end = text.indexOf(END);
    if (begin < 0 || end < begin) {
      throw new IllegalArgumentException(
          "%s needs the line %s and then %s".formatted(README, BEGIN.strip(), END.strip()));
    }
    return text.substring(0, begin) + BEGIN + "\n" + block + "\n" + text.substring(end);
  }

  private static void write(Path directory, Map<String, String> files) throws IOException {
    for (Map.Entry<String, String> entry : files.entrySet()) {
      Path file = directory.resolve(entry.getKey());
      Files.createDirectories(Objects.requireNonNull(file.toAbsolutePath().getParent()));
      Files.writeString(file, entry.getValue());
      System.out.println("wrote " + file);
    }
  }
}
