package io.sandstore.node.internal.membership;

import io.sandstore.host.Deadline;
import io.sandstore.host.Frame;
import io.sandstore.host.Host;
import io.sandstore.node.internal.peer.Peers;
import io.sandstore.rpc.internal.Waits;
import io.sandstore.wire.Header;
import io.sandstore.wire.Identity;
import io.sandstore.wire.Probe;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;

/** Asks the other nodes whether an admin has removed this member. Thread-safe. */
public record RemovalProbe(Host host, Peers peers) {

  private static final Duration TIMEOUT = Duration.ofSeconds(3);

  /** Returns the first response, so that an unresponsive node does not delay a start. */
  public boolean firstConfirms(Identity self) throws InterruptedException {
    return ask(self, true);
  }

  /** Returns true if any node has applied the removal. */
  boolean anyConfirms(Identity self) throws InterruptedException {
    return ask(self, false);
  }

  private boolean ask(Identity self, boolean firstDecides) throws InterruptedException {
    List<String> others =
        peers.addresses().keySet().stream().filter(name -> !name.equals(self.getName())).toList();
    Probe probe =
        Probe.newBuilder().setName(self.getName()).setMemberId(self.getMemberId()).build();
    Deadline deadline = host.clock().deadline(TIMEOUT);
    CompletableFuture<Boolean> verdict = new CompletableFuture<>();
    AtomicInteger pending = new AtomicInteger(others.size());
    for (String name : others) {
      host.threads()
          .start(
              "probe " + name,
              () -> {
                try (Frame response =
                    peers.get(name).call(Header.newBuilder().setProbe(probe), deadline)) {
                  boolean removed = response.header().getProbeReply().getRemoved();
                  if (removed || firstDecides) {
                    verdict.complete(removed);
                  }
                } catch (IOException | InterruptedException e) {
                  // Another node may know.
                }
                if (pending.decrementAndGet() == 0) {
                  verdict.complete(false);
                }
              });
    }
    return !others.isEmpty() && Waits.result(host.clock(), verdict, deadline.left()).orElse(false);
  }
}
