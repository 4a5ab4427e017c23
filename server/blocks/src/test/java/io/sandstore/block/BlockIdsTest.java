package io.sandstore.block;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.host.Clock;
import io.sandstore.host.Deadline;
import io.sandstore.replication.Cluster;
import io.sandstore.rpc.LostException;
import io.sandstore.rpc.RpcClient;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Command;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.Query;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** Ids for new blocks, in a time of the test's own. */
class BlockIdsTest {

  private long now;
  private long next = 1;
  private boolean reachable = true;

  private final Clock clock =
      new Clock() {
        @Override
        public long nanos() {
          return now;
        }

        @Override
        public long millis() {
          return 0;
        }

        @Override
        public void sleep(Duration time) {
          now += time.toNanos();
        }

        @Override
        public <T> T await(CompletableFuture<T> future, Duration limit) {
          return future.join();
        }
      };

  private final Cluster cluster =
      new Cluster() {
        @Override
        public String self() {
          return "n-0";
        }

        @Override
        public RpcClient peer(String name) throws IOException {
          throw new IOException("there is none");
        }

        @Override
        public Outcome mutate(Command command, Deadline deadline) throws IOException {
          if (!reachable) {
            throw new LostException("the primary could not be reached in time");
          }
          long first = next;
          next += command.getAllocateBlocks().getCount();
          return Outcome.newBuilder().setValue(first).build();
        }

        @Override
        public Answer ask(Query query, Deadline deadline) throws IOException {
          throw new IOException("nobody answers");
        }
      };

  private final BlockIds ids = new BlockIds(clock, cluster);

  private long take() throws IOException, InterruptedException {
    return ids.next(_ -> true, clock.deadline(Duration.ofSeconds(1)));
  }

  /** The floor may have passed them: what is written under them is collected, and refused. */
  @Test
  void idsThatAreTooOldAreNotUsedAfterAFailureToGetOthersEither() throws Exception {
    long old = take();
    now += Duration.ofHours(1).toNanos();
    reachable = false;
    assertThatThrownBy(this::take).isInstanceOf(LostException.class);
    reachable = true;
    long floor = next;
    assertThat(old).isLessThan(floor);
    assertThat(take()).isGreaterThanOrEqualTo(floor);
  }
}
