package io.sandstore.sim.space;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Snapshots;
import io.sandstore.client.WholeFiles;
import io.sandstore.namespace.Namespace;
import io.sandstore.node.Build;
import io.sandstore.s3.internal.server.SimRequest;
import io.sandstore.s3.internal.store.ObjectStore;
import io.sandstore.sim.CalmCluster;
import java.io.IOException;
import java.time.Duration;
import java.util.Map;
import java.util.UUID;
import org.junit.jupiter.api.Test;

/** The heap that an object takes which was written with the headers that boto3 sends by default. */
class ObjectHeapTest {
  private static final int OBJECTS = 64;
  private static final String BODY = "123456789";
  private static final String CRC32 = "y/Q5Jg==";

  /** Has 36 characters. */
  private static String key(int number) {
    return new UUID(0, number).toString();
  }

  private static void put(ObjectStore store, int number) throws IOException {
    new SimRequest(store, "PUT", key(number))
        .with("x-amz-sdk-checksum-algorithm", "CRC32")
        .with("x-amz-checksum-crc32", CRC32)
        .body(BODY)
        .ok();
  }

  private static long bytes(Namespace namespace) {
    return namespace.bytes() - namespace.admission().sessionBytes();
  }

  private static long bytesPerObject(Build build, Duration wait) throws Exception {
    CalmCluster cluster = new CalmCluster(Map.of("SANDSTORE_BLOCK_GRACE_S", "120"), build);
    long[] result = new long[1];
    cluster.run(
        host -> {
          cluster.awaitAll(host);
          SandstoreClient client = CalmCluster.client(host);
          client.mkdir("/bucket", 0755);
          ObjectStore store = new ObjectStore(client, "/");
          Namespace namespace = cluster.inspect(cluster.primary(host)).namespace();
          long before = bytes(namespace);
          for (int i = 0; i < OBJECTS; i++) {
            put(store, i);
          }
          host.clock().sleep(wait);
          result[0] = (bytes(namespace) - before) / OBJECTS;

          SimRequest.Reply found =
              new SimRequest(store, "HEAD", key(1)).with("x-amz-checksum-mode", "ENABLED").ok();
          assertThat(found.etag()).isEqualTo("25f9e794323b453885f5181f1b624d0b");
          assertThat(found.header("x-amz-checksum-crc32")).isEqualTo(CRC32);
          new Snapshots(client).create("/bucket", "s");
          client.truncate("/bucket/" + key(1), 0);
          String saved = Snapshots.path("/bucket", "s") + "/" + key(1);
          for (String path : new String[] {"/bucket/" + key(2), saved}) {
            assertThat(new String(client.xattrs(path).get(WholeFiles.SUMS), UTF_8))
                .isEqualTo(
                    "content-md5: JfnnlDI7RTiF9RgfG2JNCw==\nx-amz-checksum-crc32: y/Q5Jg==\n");
          }
        });
    return result[0];
  }

  @Test
  void anObjectTakesAtMost500BytesWithItsOwnBlock() throws Exception {
    assertThat(bytesPerObject(Build.THIS, Duration.ZERO)).isLessThanOrEqualTo(500);
  }

  @Test
  void packingSavesTheRowOfItsBlock() throws Exception {
    assertThat(bytesPerObject(Build.THIS, Duration.ofSeconds(160))).isLessThanOrEqualTo(430);
  }
}
