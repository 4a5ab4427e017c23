package io.sandstore.client.internal.merge;

import io.sandstore.client.FileStat;
import java.io.IOException;
import java.util.List;
import java.util.Map;

/** Reads the files that a merge needs, in batches. The caller bounds their sizes. */
interface MergeContents {

  /**
   * Returns the contents of regular files and the targets of symbolic links. Leaves out a file of a
   * base that has not kept its data.
   */
  Map<FileStat, byte[]> read(List<FileStat> files) throws IOException;

  /**
   * Returns the contents of regular files of the source, by their relative paths. Leaves out paths
   * that are missing, of another type, or larger than {@code bytesMax}.
   */
  Map<String, byte[]> readSource(List<String> paths, int bytesMax) throws IOException;
}
