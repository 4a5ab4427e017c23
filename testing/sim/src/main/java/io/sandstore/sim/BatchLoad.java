package io.sandstore.sim;

import io.sandstore.client.BatchEntry;
import io.sandstore.client.BatchItem;
import io.sandstore.client.BatchReader;
import io.sandstore.client.BatchWriter;
import io.sandstore.client.NewFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.rpc.PosixException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;

/**
 * Replaces a set of files with atomic batches, and reads them back in one lookup. All must have the
 * same generation, and none before the last acknowledged one.
 */
final class BatchLoad extends Load {

  private static final long THINK_NANOS = 1_000_000_000;
  private static final List<String> PATHS = List.of("/batch/a", "/batch/b", "/batch/c");

  private final SandstoreClient client;
  private final Random random;
  private int generation;
  private int acknowledged;

  BatchLoad(Simulation simulation, SimProcess process, Random random) {
    super(simulation, process, process.name);
    this.client = simulation.client(process);
    this.random = random;
  }

  @Override
  void work() throws IOException {
    while (!isFinishing()) {
      process.park(1 + random.nextLong(THINK_NANOS));
      try {
        if (acknowledged == 0 || random.nextBoolean()) {
          write();
        } else {
          verify();
        }
      } catch (PosixException e) {
        RegisterWriter.requireUnknown(e);
      }
    }
    if (acknowledged > 0) {
      verify();
    }
    client.close();
  }

  private void write() throws IOException {
    client.mkdirs("/batch");
    BatchWriter batch = new BatchWriter(client);
    generation++;
    for (String path : PATHS) {
      batch.add(NewFile.of(path, content(path, generation)));
    }
    batch.commit();
    acknowledged = generation;
    simulation.fault("batch write");
  }

  private void verify() throws IOException {
    Set<Integer> seen = new TreeSet<>();
    try (BatchReader batch = new BatchReader(client, PATHS.stream().map(BatchItem::of).toList())) {
      for (String path : PATHS) {
        BatchEntry entry = batch.next();
        if (entry.error().isPresent()) {
          throw simulation.violation(path + " is lost: " + entry.error().get());
        }
        byte[] bytes = entry.readAll();
        int found = ByteBuffer.wrap(bytes).getInt();
        seen.add(found);
        if (found < acknowledged
            || seen.size() > 1
            || !Arrays.equals(bytes, content(path, found))) {
          throw simulation.violation(
              "%s is wrong: read generations %s after %d".formatted(path, seen, acknowledged));
        }
      }
    }
  }

  /** Every fourth generation is too large for the log and needs a block. */
  private static byte[] content(String path, int generation) {
    byte[] bytes = new byte[generation % 4 == 0 ? 12_000 : 40];
    new Random(31L * path.hashCode() + generation).nextBytes(bytes);
    return ByteBuffer.wrap(bytes).putInt(generation).array();
  }
}
