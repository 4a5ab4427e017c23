package io.sandstore.programs;

import java.nio.file.Path;

/** A program that nobody here wrote, and what it is asked to do. */
interface Program {

  String name();

  /**
   * Does its work below a directory that is empty. What it notes must not depend on where that
   * directory is.
   */
  void run(Path directory, Findings findings) throws Exception;
}
