package io.sandstore.testkit.faults;

import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.FileChannel;
import java.nio.file.Path;

/**
 * A number in a mapped file, which a preloaded library reads without a system call. Starts at 0.
 */
final class ControlWord {

  private final ByteBuffer word;

  ControlWord(Path path) throws IOException {
    try (FileChannel file = FileChannel.open(path, CREATE, READ, WRITE)) {
      word = file.map(FileChannel.MapMode.READ_WRITE, 0, Long.BYTES).order(ByteOrder.nativeOrder());
    }
    set(0);
  }

  long get() {
    return word.getLong(0);
  }

  void set(long value) {
    word.putLong(0, value);
  }
}
