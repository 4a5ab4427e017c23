package io.sandstore.experiment;

import io.sandstore.bench.internal.load.LoadResult;
import io.sandstore.bench.internal.load.Shell;
import io.sandstore.rpc.internal.ErrorText;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Base64;
import java.util.Map;
import java.util.zip.GZIPInputStream;

/** Stores the nodes' metrics and recordings in the directory of a run. */
final class RunFiles {

  static final String RECORDING = ".jfr";

  private RunFiles() {}

  /**
   * Does not fail, because that would discard a finished measurement.
   *
   * @param machine of the nodes, which has the recordings
   */
  static void keep(LoadResult result, Shell machine, Path directory) {
    try {
      for (Map.Entry<String, byte[]> node : result.metrics().entrySet()) {
        try (InputStream text = new GZIPInputStream(new ByteArrayInputStream(node.getValue()))) {
          Files.copy(text, directory.resolve(Plan.fileName(node.getKey()) + ".prom"));
        }
      }
      for (Map.Entry<String, String> node : result.recordings().entrySet()) {
        String encoded = machine.script("base64 <\"$1\"", node.getValue());
        Files.write(
            directory.resolve(Plan.fileName(node.getKey()) + RECORDING),
            Base64.getMimeDecoder().decode(encoded));
      }
    } catch (IOException e) {
      System.out.println("  cannot keep the nodes' metrics and recordings: " + ErrorText.of(e));
    }
  }
}
