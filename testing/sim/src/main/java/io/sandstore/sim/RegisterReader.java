package io.sandstore.sim;

import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandDirectory;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.host.internal.IoCall;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.EnumSet;
import java.util.Random;
import java.util.Set;

/**
 * Keeps a file open and reads it again and again, or lists its directory, while both are being
 * changed, too: a {@link Register} each.
 */
final class RegisterReader extends Load {

  private static final long THINK_NANOS = 40_000_000;
  private static final int LOOKS = 300;
  private static final Set<OpenFlag> READ = EnumSet.of(OpenFlag.O_RDONLY);

  private final SandstoreClient client;
  private final Register bytes;
  private final Register time;
  private final Random random;

  RegisterReader(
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
        if (random.nextBoolean()) {
          read();
        } else {
          list();
        }
      } catch (PosixException e) {
        if (e.errno() != Errno.ENOENT) {
          RegisterWriter.requireUnknown(e);
        }
        process.park(1 + random.nextLong(THINK_NANOS));
      }
    }
    client.close();
  }

  private void read() throws IOException {
    String path = Register.DIRECTORY + "/" + Register.BYTES;
    try (SandFile file = client.open(path, READ, 0)) {
      lookAgain(
          bytes,
          () -> {
            ByteBuffer into = ByteBuffer.allocate(Integer.BYTES);
            return file.read(into, 0) < Integer.BYTES ? 0 : into.getInt(0);
          });
    }
  }

  private void list() throws IOException {
    SandDirectory directory = client.openDirectory(Register.DIRECTORY);
    lookAgain(
        time,
        () ->
            directory.readdir("", 0).entries().stream()
                .filter(entry -> entry.name().equals(Register.TIME))
                .mapToLong(entry -> entry.stat().mtime().getEpochSecond())
                .filter(seconds -> seconds < Register.NUMBERS_MAX) // else that of its making
                .mapToInt(Math::toIntExact)
                .findFirst()
                .orElse(0));
  }

  private void lookAgain(Register register, IoCall<Integer> look) throws IOException {
    for (int i = random.nextInt(LOOKS); i >= 0 && !isFinishing(); i--) {
      long before = register.latest();
      register.found(process.name, look.run(), before);
      process.park(1 + random.nextLong(THINK_NANOS));
    }
  }
}
