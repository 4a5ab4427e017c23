package io.sandstore.compare;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** A plain directory of the disk that holds the others' images: the ceiling. */
final class LocalContender extends DirectoryContender {

  @Override
  public String guarantees() {
    return "one copy, no network, FUSE or loop device: forced by fsync; reads from the page cache";
  }

  @Override
  Path mount(Rig rig) throws IOException, InterruptedException {
    Path plain = rig.path("plain");
    // Moved away from workers that, after Ctrl-C, would fill it while it is removed.
    rig.setUp(() -> Files.createDirectory(plain), () -> Files.move(plain, rig.path("over")));
    return plain;
  }
}
