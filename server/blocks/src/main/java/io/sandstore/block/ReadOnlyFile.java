package io.sandstore.block;

import io.sandstore.host.DiskFile;
import java.nio.ByteBuffer;

/** A view of an immutable block. */
interface ReadOnlyFile extends DiskFile {

  @Override
  default void write(ByteBuffer from, long position) {
    throw new UnsupportedOperationException("blocks are immutable");
  }

  @Override
  default void force() {
    throw new UnsupportedOperationException("blocks are immutable");
  }

  @Override
  default void truncate(long size) {
    throw new UnsupportedOperationException("blocks are immutable");
  }
}
