package io.sandstore.cli;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;

/** Generates the reference pages of the manual. */
public final class Reference {

  private Reference() {}

  /** Writes the pages. Takes the root of the repository. */
  public static void main(String[] args) throws IOException, InterruptedException {
    try (SampleCluster cluster = SampleCluster.start()) {
      for (Map.Entry<String, String> page : pages(cluster).entrySet()) {
        Path file = Path.of(args[0], page.getKey());
        Files.createDirectories(file.getParent());
        Files.writeString(file, page.getValue());
        System.out.println("wrote " + page.getKey());
      }
    }
  }

  /** Returns the text of each page by its path in the repository. */
  public static Map<String, String> pages(SampleCluster cluster)
      throws IOException, InterruptedException {
    return Map.of(
        "docs/reference/cli.md", CliPage.render(),
        "docs/reference/configuration.md", ConfigurationPage.render(),
        "docs/reference/metrics.md", MetricsPage.render(cluster));
  }
}
