package io.sandstore.trees.model;

import java.io.IOException;
import java.util.List;

/** The files of a new version. */
public interface FileSource {

  /** Returns all files. Their paths satisfy {@link HashedFile#requireTree}. */
  List<HashedFile> files() throws IOException, InterruptedException;

  /**
   * Copies some of the files into a directory of the cluster, which has their subdirectories. It
   * may continue partial files, whose names start with {@link HashedFile#PARTIAL}.
   *
   * @param mode of the new files
   */
  void copy(List<HashedFile> files, TargetTree target, int mode)
      throws IOException, InterruptedException;
}
