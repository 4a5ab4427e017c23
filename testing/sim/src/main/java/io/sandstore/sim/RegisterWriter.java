package io.sandstore.sim;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.rpc.PosixException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.EnumSet;
import java.util.Random;
import java.util.Set;

/** Sets two {@link Register}s through one node, and soon tries again if that does not answer. */
final class RegisterWriter extends Load {

  private static final long THINK_NANOS = 300_000_000;
  private static final Set<OpenFlag> WRITE = EnumSet.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT);

  private final SandstoreClient client;
  private final Register bytes;
  private final Register time;
  private final Random random;

  RegisterWriter(
      Simulation simulation,
      SimProcess process,
      SandstoreClient client,
      Register bytes,
      Register time,
      Random random) {
    super(simulation, process, process.name);
    this.client = client;
    this.bytes = bytes;
    this.time = time;
    this.random = random;
  }

  @Override
  void work() throws IOException {
    while (!isFinishing()) {
      try {
        client.mkdirs(Register.DIRECTORY);
        client.open(Register.DIRECTORY + "/" + Register.TIME, WRITE, 0644).close();
        write();
      } catch (PosixException e) {
        requireUnknown(e);
      }
    }
    client.close();
  }

  private void write() throws IOException {
    try (SandFile file = client.open(Register.DIRECTORY + "/" + Register.BYTES, WRITE, 0644)) {
      while (!isFinishing()) {
        if (random.nextBoolean()) {
          int number = bytes.begins();
          file.write(ByteBuffer.allocate(Integer.BYTES).putInt(0, number), 0);
          file.fsync();
          bytes.isThere(number);
        } else {
          int number = time.begins();
          client.setattr(
              Register.DIRECTORY + "/" + Register.TIME,
              AttributeChange.NONE.withMtime(Instant.ofEpochSecond(number)));
          time.isThere(number);
        }
        process.park(1 + random.nextLong(THINK_NANOS));
      }
    }
  }

  static void requireUnknown(PosixException e) throws PosixException {
    switch (e.errno()) {
      case ETIMEDOUT, EAGAIN, EIO, ENOSPC, ESTALE, SESSION_EXPIRED -> {}
      default -> throw e;
    }
  }
}
