package io.sandstore.cli.internal.transfer;

import io.sandstore.cli.internal.connection.ClusterFiles;
import io.sandstore.cli.internal.output.ProgressBar;
import io.sandstore.client.SandFile;
import io.sandstore.client.internal.Attempts;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;

/**
 * Copies bytes between this machine and a cluster. Long runs of zeros are not written: they become
 * holes, as they were in most files that have any.
 */
final class SparseCopy {

  /** Files of /proc say that they are empty. */
  private static final int COPY_BYTES_MIN = 64 << 10;

  private static final int COPY_BYTES_MAX = 4 << 20;

  /** Shorter runs are written: in the cluster each hole makes one more extent to keep. */
  private static final int HOLE_BYTES = 1 << 20;

  private static final ByteBuffer ZEROS = ByteBuffer.allocateDirect(HOLE_BYTES).asReadOnlyBuffer();

  private SparseCopy() {}

  /** What is read from its position on. */
  interface Source {
    int read(ByteBuffer into) throws IOException;

    /** Passes zeros that are there without having been written; how many. */
    default long skipHole() throws IOException {
      return 0; // the JDK does not say where a local file has holes
    }
  }

  /** What is written from its position on. Nothing is behind that. */
  interface Sink {
    /** All of it. */
    void write(ByteBuffer from) throws IOException;

    /** Passes bytes that are to be zeros; false if they have to be written. */
    boolean skip(long count) throws IOException;

    /** Makes the last bytes part of the file that were passed. */
    void endAtPosition() throws IOException;
  }

  static Source from(SandFile file) {
    return new Source() {
      @Override
      public int read(ByteBuffer into) throws IOException {
        return file.read(into);
      }

      @Override
      public long skipHole() throws IOException {
        long at = file.position();
        if (!Attempts.run(() -> file.seek(file.seekData(at)), Errno.ENXIO)) {
          file.seek(Math.max(at, file.stat().size()));
        }
        return file.position() - at;
      }
    };
  }

  static Sink to(SandFile file) {
    return new Sink() {
      @Override
      public void write(ByteBuffer from) throws IOException {
        file.write(from);
      }

      @Override
      public boolean skip(long count) throws IOException {
        file.seek(file.position() + count);
        return true;
      }

      @Override
      public void endAtPosition() throws IOException {
        file.truncate(file.position());
      }
    };
  }

  /**
   * @param regular false: a pipe or device, in which nothing can be passed
   */
  static Sink to(FileChannel file, boolean regular) {
    return new Sink() {
      @Override
      public void write(ByteBuffer from) throws IOException {
        while (from.hasRemaining()) {
          file.write(from);
        }
      }

      @Override
      public boolean skip(long count) throws IOException {
        if (regular) {
          file.position(file.position() + count);
        }
        return regular;
      }

      @Override
      public void endAtPosition() throws IOException {
        file.write(ByteBuffer.allocate(1), file.position() - 1);
      }
    };
  }

  /**
   * Copies what is left of one to the other.
   *
   * @param size how much that is, as far as is known
   */
  static void copy(Source in, Sink out, long size, ProgressBar bar) throws IOException {
    ByteBuffer buffer = ByteBuffer.allocateDirect(Math.clamp(size, COPY_BYTES_MIN, COPY_BYTES_MAX));
    boolean hole = false;
    while (ClusterFiles.fill((into, _) -> in.read(into), buffer.clear(), 0) > 0) {
      bar.bytes(buffer.remaining());
      while (buffer.hasRemaining()) {
        int count = Math.min(buffer.remaining(), HOLE_BYTES);
        ByteBuffer piece = buffer.slice(buffer.position(), count);
        hole = count == HOLE_BYTES && ZEROS.mismatch(piece) < 0 && out.skip(count);
        if (!hole) {
          out.write(piece);
        }
        buffer.position(buffer.position() + count);
      }
      if (hole) {
        long more = in.skipHole();
        out.skip(more);
        bar.bytes(more);
      }
    }
    if (hole) {
      out.endAtPosition();
    }
  }
}
