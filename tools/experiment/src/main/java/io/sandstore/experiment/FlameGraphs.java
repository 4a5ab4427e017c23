package io.sandstore.experiment;

import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import one.convert.Arguments;
import one.convert.FlameGraph;
import one.convert.JfrToFlame;

/** Converts the nodes' recordings to a flame graph for each side and for each comparison. */
record FlameGraphs(Results results, Path directory) {

  private static final String FOLDER = "flame-graphs/";

  /** Returns the paths of the pages, relative to the experiment's directory, by their titles. */
  Map<String, String> write() throws IOException {
    Map<String, String> pages = new LinkedHashMap<>();
    Map<Turn.Pair, Path> merged = new HashMap<>();
    try {
      for (Turn.Pair side : results.measured()) {
        List<Path> recordings = recordings(side);
        if (!recordings.isEmpty()) {
          Path all = Files.createTempFile("experiment", RunFiles.RECORDING);
          merged.put(side, all);
          concatenate(recordings, all);
          String title = side.toString();
          pages.put(title, save(parse(all, title), title));
        }
      }
      for (Comparisons.Match match : new Comparisons(results).matches()) {
        Path one = merged.get(match.one());
        Path other = merged.get(match.other());
        if (one != null && other != null) {
          String title = match.one() + " against " + match.other();
          FlameGraph difference = parse(one, title);
          difference.diff(parse(other, title));
          pages.put(title, save(difference, title));
        }
      }
    } finally {
      for (Path file : merged.values()) {
        Files.delete(file);
      }
    }
    return pages;
  }

  private List<Path> recordings(Turn.Pair side) throws IOException {
    List<Path> recordings = new ArrayList<>();
    for (Turn turn : results.of(side)) {
      Path run = Plan.runDirectory(directory, turn.round(), side);
      if (Files.isDirectory(run)) {
        try (Stream<Path> files = Files.list(run)) {
          files
              .filter(file -> file.toString().endsWith(RunFiles.RECORDING))
              .forEach(recordings::add);
        }
      }
    }
    return recordings;
  }

  /** A recording is a series of independent chunks, so several together are one too. */
  private static void concatenate(List<Path> recordings, Path target) throws IOException {
    try (OutputStream out = Files.newOutputStream(target)) {
      for (Path recording : recordings) {
        Files.copy(recording, out);
      }
    }
  }

  /** The converter puts the title into its page unescaped. */
  private static FlameGraph parse(Path recording, String title) throws IOException {
    return JfrToFlame.parse(
        recording.toString(),
        new Arguments(
            "--output", "html", "--norm", "--simple", "--title", ReportPage.escape(title)));
  }

  private String save(FlameGraph graph, String title) throws IOException {
    String page = FOLDER + Plan.fileName(title) + ".html";
    Files.createDirectories(directory.resolve(FOLDER));
    try (OutputStream out = Files.newOutputStream(directory.resolve(page))) {
      graph.dump(out);
    }
    return page;
  }
}
