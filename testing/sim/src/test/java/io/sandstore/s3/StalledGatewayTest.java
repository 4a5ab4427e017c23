package io.sandstore.s3;

import static io.sandstore.s3.SimRequest.BUCKET;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.SandstoreClient;
import io.sandstore.host.Clock;
import io.sandstore.host.Host;
import io.sandstore.sim.Simulated;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.Test;

/** A gateway stalls after each of its requests in turn, while another one replaces the object. */
class StalledGatewayTest {

  /** Runs a task before it returns from one chosen wait. */
  private static final class StallingClock implements Clock {
    private final Clock clock;
    private int waitsLeft;
    private Callable<?> meanwhile;

    StallingClock(Clock clock) {
      this.clock = clock;
    }

    @Override
    public long nanos() {
      return clock.nanos();
    }

    @Override
    public long millis() {
      return clock.millis();
    }

    @Override
    public void sleep(Duration time) throws InterruptedException {
      clock.sleep(time);
    }

    @Override
    public <T> T await(CompletableFuture<T> future, Duration limit)
        throws InterruptedException, ExecutionException, TimeoutException {
      T result = clock.await(future, limit);
      if (--waitsLeft == 0) {
        try {
          meanwhile.call();
        } catch (Exception e) {
          throw new AssertionError(e);
        }
      }
      return result;
    }
  }

  /** Prepares a key and returns the request that will stall. */
  private interface Setup {
    Race prepare(ObjectStore stalling, ObjectStore other, String key) throws IOException;
  }

  private record Race(SimRequest stalled, Callable<?> meanwhile) {}

  private static void assertNewerObjectSurvives(Setup setup) throws Exception {
    Simulated.cluster(
        (host, client) -> {
          client.mkdir("/" + BUCKET, 0755);
          ObjectStore other = new ObjectStore(client, "/");
          StallingClock clock = new StallingClock(host.clock());
          Host slow =
              new Host(
                  clock,
                  host.random(),
                  host.threads(),
                  host.network(),
                  host.buffers(),
                  host.memory(),
                  host.telemetry(),
                  host.halt());
          try (SandstoreClient second = Simulated.client(slow)) {
            second.mkdir("/session", 0755);
            for (int waits = 1; ; waits++) {
              String key = "key-" + waits;
              Race race = setup.prepare(new ObjectStore(second, "/"), other, key);
              clock.meanwhile = race.meanwhile;
              clock.waitsLeft = waits;
              assertThat(race.stalled.outcome()).isIn("OK", "NoSuchUpload");
              if (clock.waitsLeft > 0) {
                clock.waitsLeft = 0;
                assertThat(waits).isGreaterThan(4);
                return;
              }
              assertThat(new SimRequest(other, "GET", key).ok().body()).as(key).isEqualTo("newer");
            }
          }
        });
  }

  @Test
  void stalledCompletionDoesNotReplaceANewerObject() throws Exception {
    assertNewerObjectSurvives(
        (stalling, other, key) -> {
          String id =
              new SimRequest(other, "POST", key + "?uploads").ok().all("UploadId").getFirst();
          String upload = key + "?uploadId=" + id;
          String etag =
              new SimRequest(other, "PUT", upload + "&partNumber=1").body("older").ok().etag();
          String xml =
              "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>%s</ETag></Part></CompleteMultipartUpload>"
                  .formatted(etag);
          return new Race(
              new SimRequest(stalling, "POST", upload).body(xml),
              () -> {
                new SimRequest(other, "POST", upload).body(xml).ok();
                return new SimRequest(other, "PUT", key).body("newer").ok();
              });
        });
  }

  @Test
  void stalledMetadataCopyDoesNotRestoreOlderBytes() throws Exception {
    assertNewerObjectSurvives(
        (stalling, other, key) -> {
          new SimRequest(other, "PUT", key).body("older").ok();
          return new Race(
              new SimRequest(stalling, "PUT", key)
                  .with("x-amz-copy-source", BUCKET + "/" + key)
                  .with("x-amz-metadata-directive", "REPLACE"),
              () -> new SimRequest(other, "PUT", key).body("newer").ok());
        });
  }
}
