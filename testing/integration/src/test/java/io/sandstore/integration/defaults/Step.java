package io.sandstore.integration.defaults;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.Arrays;

/**
 * One operation without options.
 *
 * @param other the target of a copy, move or clone, the source of a clone to promote, or the name
 *     of a snapshot
 * @param number unique; also the size of the file that the step writes, which identifies that file
 *     and its copies in any listing
 */
record Step(FrontEnd front, Operation operation, String path, String other, int number) {
  enum FrontEnd {
    CLI,
    CONSOLE,
    MCP,
    S3,
    PYTHON,
    JAVA,
    CSI
  }

  enum Operation {
    /** Creates a bucket, a volume or another top-level directory. */
    CREATE_TOP,
    CREATE_DIRECTORY,
    WRITE,
    OVERWRITE,
    COPY,
    COPY_TREE,
    MOVE,
    DELETE,
    DELETE_TREE,
    UNDELETE,
    SNAPSHOT,
    RESTORE,
    CLONE,
    PROMOTE,
    DISCARD
  }

  static byte[] contents(long size) {
    return Arrays.copyOf((size + ",").repeat((int) size).getBytes(UTF_8), (int) size);
  }

  String text() {
    return new String(contents(number), UTF_8);
  }
}
