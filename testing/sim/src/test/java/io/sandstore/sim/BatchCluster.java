package io.sandstore.sim;

import io.sandstore.client.BatchItem;
import io.sandstore.client.BatchWriter;
import io.sandstore.client.NewFile;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.host.Host;
import io.sandstore.wire.Header;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.EnumSet;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;

/** A simulated cluster whose client's requests are counted. */
public final class BatchCluster {

  public interface Action {
    void run() throws Exception;
  }

  public final CalmCluster nodes;
  public final List<Header.BodyCase> requests = new ArrayList<>();
  public Host host;
  public SandstoreClient client;

  public BatchCluster(CalmCluster nodes) {
    this.nodes = nodes;
  }

  public void run(Action action) throws Exception {
    nodes.run(
        test -> {
          host = test;
          nodes.awaitAll(host);
          client = CalmCluster.client(nodes.begin("loader"));
          client.mkdir("/d", 0777);
          nodes.observe(
              sent -> {
                if (sent.from().name.equals("loader")) {
                  requests.add(sent.header().getBodyCase());
                }
              });
          action.run();
        });
  }

  public int count(Header.BodyCase request) {
    return Collections.frequency(requests, request);
  }

  public static byte[] content(int seed, int length) {
    byte[] bytes = new byte[length];
    new Random(seed).nextBytes(bytes);
    return bytes;
  }

  /** Writes {@code /d/0}, {@code /d/1} and so on, in as few batches as possible. */
  public List<BatchItem> fill(int count, int length) throws IOException {
    BatchWriter batch = new BatchWriter(client);
    for (int i = 0; i < count; i++) {
      NewFile file = NewFile.of("/d/" + i, content(i, length));
      if (!batch.fits(file)) {
        batch.commit();
      }
      batch.add(file);
    }
    batch.commit();
    return IntStream.range(0, count).mapToObj(i -> BatchItem.of("/d/" + i)).toList();
  }

  public void write(String path, long offset, byte[] bytes) throws IOException {
    try (SandFile file = client.open(path, EnumSet.of(OpenFlag.O_CREAT, OpenFlag.O_WRONLY), 0600)) {
      file.write(ByteBuffer.wrap(bytes), offset);
    }
  }
}
