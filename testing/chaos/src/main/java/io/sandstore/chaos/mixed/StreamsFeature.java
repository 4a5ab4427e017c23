package io.sandstore.chaos.mixed;

import com.google.protobuf.ByteString;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Appends to many files concurrently while readers follow them, on random mounts. A reader sees
 * only written bytes, and no end of file before the bytes that were synced.
 */
final class StreamsFeature implements Feature {

  private static final int WRITES = 12;

  @Override
  public int period() {
    return 400;
  }

  @Override
  public boolean isReady(World world) {
    return !world.full;
  }

  @Override
  public void run(World world) throws Exception {
    int files = world.pick(List.of(2, 16, 128));
    int chunk = world.pick(List.of(100, 5000, 32_768));
    int syncPeriod = world.pick(List.of(2, WRITES));
    MountClient writer = world.pick(world.clients.mounts());
    MountClient reader = world.pick(world.clients.mounts());
    world.clients.admin.mkdirShared(World.SCRATCH);
    world.journal.log(
        "%s appends chunks of %d bytes to %d files, %s follows"
            .formatted(writer.label(), chunk, files, reader.label()));
    List<Action> actions = new ArrayList<>();
    for (int i = 0; i < files; i++) {
      Log log =
          new Log(
              world.journal,
              World.SCRATCH + "/" + i,
              world.bytes(chunk * WRITES),
              new AtomicInteger());
      writer.put(log.path, ByteString.EMPTY);
      actions.add(() -> log.append(writer, syncPeriod));
      actions.addAll(Collections.nCopies(Math.max(1, 8 / files), () -> log.follow(reader)));
    }
    writer.sync();
    World.concurrently(actions);
    world.clients.admin.removeTree(World.SCRATCH);
  }

  private record Log(Journal journal, String path, ByteString contents, AtomicInteger synced) {

    void append(MountClient mount, int syncPeriod) throws Exception {
      int chunk = contents.size() / WRITES;
      try (FileChannel file = FileChannel.open(mount.local(path), StandardOpenOption.APPEND)) {
        for (int i = 1; i <= WRITES; i++) {
          MountClient.writeFully(
              file, contents.substring((i - 1) * chunk, i * chunk).asReadOnlyByteBuffer());
          if (i % syncPeriod == 0) {
            file.force(false);
            synced.set(i * chunk);
          }
          journal.progress();
          Thread.sleep(10);
        }
      }
    }

    void follow(MountClient mount) throws Exception {
      ByteBuffer seen = ByteBuffer.allocate(contents.size());
      try (FileChannel file = FileChannel.open(mount.local(path))) {
        while (seen.hasRemaining()) {
          int durable = synced.get();
          if (file.read(seen) < 0) {
            journal.check(
                seen.position() >= durable,
                "a read of " + path + " ended before bytes that were synced");
            journal.requireOpen();
            Thread.sleep(20);
          }
        }
      }
      ByteString actual = ByteString.copyFrom(seen.flip());
      journal.check(
          actual.equals(contents),
          "the followed file " + path + " " + Entry.mismatch(contents, actual));
    }
  }
}
