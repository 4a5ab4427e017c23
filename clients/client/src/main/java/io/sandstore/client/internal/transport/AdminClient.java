package io.sandstore.client.internal.transport;

import static io.sandstore.rpc.internal.Waits.interrupted;

import io.sandstore.host.Clock;
import io.sandstore.host.Deadline;
import io.sandstore.host.Failures;
import io.sandstore.host.Frame;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.RpcClient;
import io.sandstore.rpc.UntrustedException;
import io.sandstore.wire.BeginAnew;
import io.sandstore.wire.ChangeDisk;
import io.sandstore.wire.ChangeMembers;
import io.sandstore.wire.ClusterStatus;
import io.sandstore.wire.Errno;
import io.sandstore.wire.FinalizeUpgrade;
import io.sandstore.wire.Header;
import io.sandstore.wire.StatusRequest;
import io.sandstore.wire.StepAside;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/** Sends administrative requests to individual nodes. Thread-safe. */
public record AdminClient(Clock clock, ClusterClient cluster) {

  /** How long {@link #status} waits for one node before it tries the next. */
  private static final Duration STATUS_TIMEOUT = Duration.ofSeconds(3);

  /** Long enough for a node to wait for several unresponsive members. */
  private static final Duration FINALIZE_TIMEOUT = Duration.ofSeconds(10);

  private static final Duration CHANGE_TIMEOUT = Duration.ofSeconds(5);
  private static final Duration CHANGE_RETRY = Duration.ofMillis(100);

  public ClusterStatus status() throws IOException {
    return status(StatusRequest.newBuilder());
  }

  /**
   * Queries all nodes through the first that responds.
   *
   * @throws PosixException EACCES if the caller may not read the settings or metrics that it
   *     requests
   */
  public ClusterStatus status(StatusRequest.Builder asked) throws IOException {
    StatusRequest all = asked.setAll(true).build();
    boolean restricted = all.getSettings() || all.getMetrics();
    ClusterStatus.Builder unresponsive = ClusterStatus.newBuilder();
    for (RpcClient peer : cluster.peers()) {
      Header.Builder request = Header.newBuilder().setStatusRequest(all);
      try (RpcClient operator = cluster.operator(peer.address());
          Frame response = operator.call(request, clock.deadline(STATUS_TIMEOUT))) {
        return response.header().getClusterStatus();
      } catch (InterruptedException e) {
        throw interrupted(e);
      } catch (IOException e) {
        if (restricted && e instanceof PosixException denial && denial.errno() == Errno.EACCES) {
          throw e;
        }
        unresponsive.addNodesBuilder().setName("?").setAddress(peer.address());
      }
    }
    return unresponsive.build();
  }

  public void stepAside(String address, String toName) throws IOException {
    call(address, Header.newBuilder().setStepAside(StepAside.newBuilder().setTo(toName)));
  }

  public void bootstrapAgain(String address) throws IOException {
    call(address, Header.newBuilder().setBeginAnew(BeginAnew.getDefaultInstance()));
  }

  /** Sends the request to the first node that responds. */
  public int finalizeUpgrade() throws IOException {
    Header.Builder request =
        Header.newBuilder().setFinalizeUpgrade(FinalizeUpgrade.getDefaultInstance());
    Deadline deadline = cluster.deadline();
    List<String> failures = new ArrayList<>();
    for (RpcClient peer : cluster.peers()) {
      Deadline limit = clock.deadline(deadline.leftAtMost(FINALIZE_TIMEOUT));
      try (RpcClient operator = cluster.operator(peer.address());
          Frame response = operator.call(request.clone(), limit)) {
        return Math.toIntExact(response.header().getOutcome().getValue());
      } catch (InterruptedException e) {
        throw interrupted(e);
      } catch (PosixException e) {
        if (e.errno() != Errno.EPROTO) {
          throw e;
        }
        throw new PosixException(
            Errno.EOPNOTSUPP,
            "cannot raise the feature level while the node at %s runs an older release"
                .formatted(peer.address()));
      } catch (UntrustedException e) {
        throw e;
      } catch (IOException e) {
        failures.add(peer.address() + ": " + Failures.describe(e));
      }
    }
    throw new PosixException(Errno.ETIMEDOUT, "no node responds: " + String.join("; ", failures));
  }

  public void changeMembers(ChangeMembers change) throws IOException {
    change(Header.newBuilder().setChangeMembers(change).build(), "members", "membership change");
  }

  public void changeDisk(ChangeDisk change) throws IOException {
    change(Header.newBuilder().setChangeDisk(change).build(), "disks", "change of the disk");
  }

  /** Tries each node in turn until one reports the change as durable, or rejects it. */
  private void change(Header request, String subject, String name) throws IOException {
    Deadline deadline = cluster.deadline();
    String failure = "no request was sent";
    try {
      for (int attempt = 0; !deadline.passed(); attempt++) {
        List<RpcClient> peers = cluster.peers();
        String address = peers.get(attempt % peers.size()).address();
        Deadline limit = clock.deadline(deadline.leftAtMost(CHANGE_TIMEOUT));
        try (RpcClient operator = cluster.operator(address)) {
          operator.call(request.toBuilder(), limit).close();
          return;
        } catch (UntrustedException e) {
          throw e;
        } catch (IOException e) {
          if (e instanceof PosixException rejection) {
            requireRetryable(rejection, subject, address);
          }
          failure = address + ": " + Failures.describe(e);
        }
        clock.sleep(deadline.leftAtMost(CHANGE_RETRY));
      }
    } catch (InterruptedException e) {
      throw interrupted(e);
    }
    throw new PosixException(
        Errno.ETIMEDOUT, "the " + name + " was not confirmed and can be repeated: " + failure);
  }

  private static void requireRetryable(PosixException e, String subject, String address)
      throws PosixException {
    switch (e.errno()) {
      case EAGAIN, NOT_PRIMARY, ETIMEDOUT -> {}
      case EPROTO ->
          throw new PosixException(
              Errno.EOPNOTSUPP,
              "cannot change the %s while the node at %s runs an older release"
                  .formatted(subject, address));
      default -> throw e;
    }
  }

  private void call(String address, Header.Builder request) throws IOException {
    try (RpcClient operator = cluster.operator(address)) {
      operator.call(request, cluster.deadline()).close();
    } catch (InterruptedException e) {
      throw interrupted(e);
    }
  }
}
