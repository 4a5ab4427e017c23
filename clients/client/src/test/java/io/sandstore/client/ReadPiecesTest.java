package io.sandstore.client;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.internal.io.ReadPieces;
import io.sandstore.host.jvm.JvmHost;
import io.sandstore.wire.Header;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.EnumSet;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Programs that read a few bytes here and there: what is fetched for them, and how often. */
class ReadPiecesTest {

  private static final int PIECE = 64 << 10;
  private static final int BLOCK = 4 * PIECE;

  private final byte[] content = new byte[2 * BLOCK];

  /** Lengths of what was asked of blocks. */
  private final List<Integer> fetched = Collections.synchronizedList(new ArrayList<>());

  private StandIn cluster;
  private SandstoreClient client;

  @BeforeEach
  void start() throws Exception {
    new Random(1).nextBytes(content);
    cluster = new StandIn(1);
    client =
        new SandstoreClient(
            JvmHost.create(16), ClientConfig.of(cluster.seeds()).withBlockBytes(BLOCK));
    try (SandFile file =
        client.open("/file", EnumSet.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT), 0644)) {
      file.write(ByteBuffer.wrap(content));
    }
    cluster.before(
        (node, request) -> {
          if (request.getBodyCase() == Header.BodyCase.READ_BLOCK) {
            fetched.add(request.getReadBlock().getLength());
          }
        });
  }

  @AfterEach
  void stop() throws Exception {
    client.close();
    cluster.close();
  }

  private SandFile open(ReadPieces pieces) throws IOException {
    SandFile file = client.open("/file", EnumSet.of(OpenFlag.O_RDONLY), 0);
    file.useSmallReadCache(pieces);
    return file;
  }

  private void read(SandFile file, int offset, int length) throws IOException {
    ByteBuffer into = ByteBuffer.allocate(length);
    while (into.hasRemaining()) {
      assertThat(file.read(into, offset + into.position())).isPositive();
    }
    assertThat(into.array()).isEqualTo(Arrays.copyOfRange(content, offset, offset + length));
  }

  @Test
  void whoComesBackFindsWhatIsThere() throws Exception {
    ReadPieces pieces = new ReadPieces(client.cluster, 1 << 20);
    try (SandFile file = open(pieces);
        SandFile other = open(pieces)) {
      read(file, 1000, 10);
      assertThat(fetched).as("no more than was asked for").containsExactly(10);
      read(file, 2000, 10);
      assertThat(fetched).as("all around it").containsExactly(10, PIECE);
      read(file, 0, 5000);
      read(other, PIECE - 100, 100);
      assertThat(fetched).as("nothing").hasSize(2);
      read(other, BLOCK - 10, 20); // in two blocks
      assertThat(fetched).hasSize(4);
    }
  }

  @Test
  void whoReadsOnIsReadAheadOfOnlyAfterAWhile() throws Exception {
    try (SandFile file = open(new ReadPieces(client.cluster, 1 << 20))) {
      for (int at = 0; at < PIECE; at += 1024) {
        read(file, at, 1024);
      }
      assertThat(fetched).containsExactly(1024, PIECE);
      for (int at = PIECE; at < content.length; at += 1024) {
        read(file, at, 1024);
      }
      assertThat(fetched.stream().mapToInt(length -> length).sum())
          .isLessThan(content.length + 3 * PIECE);
    }
  }

  @Test
  void whatWasOverwrittenIsNotShown() throws Exception {
    try (SandFile file = open(new ReadPieces(client.cluster, 1 << 20))) {
      read(file, 0, 10);
      read(file, 100, 10);
      cluster.overwrite("/file");
      ByteBuffer seen = ByteBuffer.allocate(10);
      file.read(seen, 0);
      assertThat(seen.array()).isEqualTo(Arrays.copyOf(cluster.content("/file"), 10));
      assertThat(fetched).hasSize(3);
    }
  }

  @Test
  void noMoreIsKeptThanMayBe() throws Exception {
    ReadPieces pieces = new ReadPieces(client.cluster, 2 * PIECE);
    try (SandFile file = open(pieces)) {
      for (int at = 0; at < content.length; at += PIECE) {
        read(file, at + 10, 10);
        read(file, at + 1000, 10);
      }
      assertThat(pieces.keptBytes()).isEqualTo(2 * PIECE);
      int before = fetched.size();
      read(file, content.length - 10, 10);
      assertThat(fetched).hasSize(before);
      read(file, 5, 10);
      assertThat(fetched).hasSize(before + 1);
    }
  }
}
