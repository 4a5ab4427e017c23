package io.sandstore.s3.internal.server;

import static io.sandstore.s3.internal.server.SimRequest.BUCKET;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.SandstoreClient;
import io.sandstore.host.Clock;
import io.sandstore.host.Host;
import io.sandstore.s3.internal.store.ObjectStore;
import io.sandstore.sim.Simulated;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A gateway stalls after each of its requests in turn, while another one replaces the object. */
class StalledGatewayTest {

  /** Runs a task before it returns from one chosen wait. */
  private static final class StallingClock implements Clock {
    private final Clock clock;
    private int waitsLeft;
    private Callable<?> meanwhile;
    private Object otherResult;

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
          otherResult = meanwhile.call();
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

  private interface Check {
    void verify(String stalledOutcome, Object otherResult, String contents);
  }

  private static void assertNewerObjectSurvives(Setup setup) throws Exception {
    stallAtEachStep(
        "",
        4,
        setup,
        (outcome, _, contents) -> {
          assertThat(outcome).isIn("OK", "NoSuchUpload");
          assertThat(contents).isEqualTo("newer");
        });
  }

  private static void stallAtEachStep(String suffix, int stepsMin, Setup setup, Check check)
      throws Exception {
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
              String key = "key-" + waits + suffix;
              Race race = setup.prepare(new ObjectStore(second, "/"), other, key);
              clock.meanwhile = race.meanwhile;
              clock.waitsLeft = waits;
              String outcome = race.stalled.outcome();
              if (clock.waitsLeft > 0) {
                clock.waitsLeft = 0;
                assertThat(waits).isGreaterThan(stepsMin);
                assertThat(outcome).isEqualTo("OK");
                return;
              }
              check.verify(
                  outcome, clock.otherResult, new SimRequest(other, "GET", key).ok().body());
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

  /** The other name of a key of 251 to 255 bytes is in another directory. */
  @ParameterizedTest
  @CsvSource({"true, 0", "false, 0", "true, 248", "false, 248"})
  void exactlyOneExclusiveWriterWinsWhileADirectoryOfThatNameDisappears(
      boolean directoryFirst, int padding) throws Exception {
    stallAtEachStep(
        "x".repeat(padding),
        2,
        (stalling, other, key) -> {
          SimRequest addDirectory = new SimRequest(other, "PUT", key + "/child").body("x");
          SimRequest removeDirectory = new SimRequest(other, "DELETE", key + "/child");
          if (directoryFirst) {
            addDirectory.ok();
          }
          return new Race(
              new SimRequest(stalling, "PUT", key).with("if-none-match", "*").body("stalled"),
              () -> {
                removeDirectory.ok();
                String outcome =
                    new SimRequest(other, "PUT", key)
                        .with("if-none-match", "*")
                        .body("other")
                        .outcome();
                if (!directoryFirst) {
                  addDirectory.ok();
                  removeDirectory.ok();
                }
                return outcome;
              });
        },
        (stalled, other, contents) -> {
          assertThat(List.of(stalled, other)).containsExactlyInAnyOrder("OK", "PreconditionFailed");
          assertThat(contents).isEqualTo(stalled.equals("OK") ? "stalled" : "other");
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
