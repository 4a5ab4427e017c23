package io.sandstore.s3.internal.multipart;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.s3.internal.store.Attributes;
import io.sandstore.s3.internal.store.ObjectStore;
import io.sandstore.sim.Simulated;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** The gateway removes idle multipart uploads and nothing else. */
class UploadExpiryTest {

  private static final String BUCKET = "bucket";
  private static final Duration KEPT = Duration.ofSeconds(10);

  @Test
  void gatewayWithAClockFarAheadRemovesOnlyIdleUploads() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          client.mkdir("/" + BUCKET, 0755);
          Uploads uploads = new Uploads(new ObjectStore(client, "/"));
          uploads.begin(BUCKET, "idle", Attributes.NONE, "");
          host.clock().sleep(KEPT.plusSeconds(2));
          uploads.begin(BUCKET, "active", Attributes.NONE, "");
          Instant ahead = Instant.ofEpochMilli(host.clock().millis()).plus(Duration.ofDays(30));
          assertThat(uploads.removeForgotten(BUCKET, ahead, KEPT)).isEqualTo(1);
          List<String> left = new ArrayList<>();
          uploads.forEach(BUCKET, (key, id) -> left.add(key));
          assertThat(left).containsExactly("active");
        });
  }

  @Test
  void directoryThatIsNoUploadStays() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          client.mkdir("/" + BUCKET, 0755);
          ObjectStore store = new ObjectStore(client, "/");
          Uploads uploads = new Uploads(store);
          uploads.begin(BUCKET, "idle", Attributes.NONE, "");
          String directory = store.scratch() + "/" + BUCKET;
          client.mkdir(directory + "/saved", 0755);
          host.clock().sleep(KEPT.plusSeconds(2));
          uploads.removeForgotten(BUCKET, Instant.ofEpochMilli(host.clock().millis()), KEPT);
          assertThat(client.readdir(directory)).map(entry -> entry.name()).containsExactly("saved");
        });
  }
}
