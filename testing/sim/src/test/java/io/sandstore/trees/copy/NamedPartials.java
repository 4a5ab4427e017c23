package io.sandstore.trees.copy;

import java.io.IOException;
import java.nio.file.Path;

/** Gives tests the names of the partial files that earlier releases left in a cluster. */
public final class NamedPartials {

  private NamedPartials() {}

  public static String path(CopyOptions options, String target, Path source) throws IOException {
    return PartialFiles.ofUpload(options, target, LocalWalk.statAsSource(source, true));
  }
}
