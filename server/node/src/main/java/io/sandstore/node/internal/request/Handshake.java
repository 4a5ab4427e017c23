package io.sandstore.node.internal.request;

import io.sandstore.config.NodeConfig;
import io.sandstore.host.Host;
import io.sandstore.node.Discovery;
import io.sandstore.node.internal.auth.Login;
import io.sandstore.node.internal.membership.DrainRules;
import io.sandstore.node.internal.membership.Founding;
import io.sandstore.node.internal.membership.ProfileRules;
import io.sandstore.node.internal.peer.AddressBook;
import io.sandstore.node.internal.peer.Peers;
import io.sandstore.replication.Configurations;
import io.sandstore.rpc.Addresses;
import io.sandstore.rpc.Caller;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Hello;
import io.sandstore.wire.HelloReply;
import io.sandstore.wire.Identity;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.function.Function;

/** Admits or rejects a new connection and describes the cluster to the caller. Thread-safe. */
public record Handshake(
    Host host,
    NodeConfig config,
    Discovery discovery,
    AddressBook book,
    Peers peers,
    Founding founding,
    ServingState node,
    Function<Caller, Login> logins) {

  /** Time allowed for an account lookup that is not covered by a request's own deadline. */
  static final Duration LOGIN_TIMEOUT = Duration.ofSeconds(1);

  /**
   * Returns the reply to a caller's first message.
   *
   * @throws PosixException MISMATCH if the caller has another cluster id or profile, or this node's
   *     name; EACCES if its account is unknown; EAGAIN if a later attempt may succeed
   */
  HelloReply accept(Caller caller, Hello hello) throws PosixException {
    checkCluster(hello);
    if (caller instanceof Caller.Node(String name)) {
      checkNode(name, hello);
    }
    checkLogin(caller);
    HelloReply.Builder reply =
        describeSelf()
            .setReadsEverywhere(config.profile().readsEverywhere())
            .setNarrowLeases(config.profile().givesLeases());
    return caller instanceof Caller.Node
        ? reply
            .setStateBytesMax(host.memory().stateBytesMax())
            .setMetadataOnHeap(!ProfileRules.hasMetadataOnDisk(config.profile()))
            .build()
        : withNodes(reply).setIncarnation(founding.incarnation()).build();
  }

  /** Returns the cluster's current nodes, for a client whose handshake may be outdated. */
  HelloReply nodes() {
    return withNodes(describeSelf()).build();
  }

  private HelloReply.Builder describeSelf() {
    Identity identity = founding.identity();
    return HelloReply.newBuilder()
        .setName(identity.getName())
        .setClusterId(identity.getClusterId())
        .addAllAddresses(config.addressing().clientAddresses());
  }

  /** Rejects an unknown account before it occupies a client slot. */
  private void checkLogin(Caller caller) throws PosixException {
    try {
      logins.apply(caller).now(host.clock().deadline(LOGIN_TIMEOUT));
    } catch (PosixException e) {
      throw e;
    } catch (IOException | InterruptedException e) {
      throw new PosixException(Errno.EAGAIN, "unable to query the accounts: " + e.getMessage());
    }
  }

  private void checkNode(String name, Hello hello) throws PosixException {
    if (hello.getProfile().isEmpty()) {
      // That release checks no feature level, and would apply newer commands wrongly.
      throw new PosixException(
          Errno.MISMATCH,
          "%s names no profile, as nodes of release 0.1.0 do: start it with the release of %s"
              .formatted(name, config.name()));
    }
    if (name.equals(config.name())) {
      throw new PosixException(Errno.MISMATCH, "two nodes share the name: " + name);
    }
    // The certificate has proved the name. A member is admitted at any local feature level, because
    // this node's log may be outdated.
    boolean addressed = config.profile().isResizable() && Addresses.isValid(hello.getAddress());
    if (addressed && !hello.getClusterId().isEmpty()) {
      if (!DrainRules.wasRemoved(node.members(), hello.getMemberId())) {
        book.announce(name, hello.getAddress());
      }
      return;
    }
    if (addressed && node.isResizable()) {
      return;
    }
    boolean listed = discovery.addresses().containsKey(name);
    boolean member = Configurations.byName(node.members(), name).isPresent();
    if (!listed && !member) {
      // Retryable: the caller's list of nodes may be newer than this node's.
      throw new PosixException(
          Errno.EAGAIN,
          "'"
              + name
              + "' is not a configured node of this cluster"
              + (addressed ? "; new nodes need a running cluster" : ""));
    }
  }

  /** Adds the feature level, and each node's known client addresses and its peer address. */
  private HelloReply.Builder withNodes(HelloReply.Builder reply) {
    if (node.isServing()) { // Until then it may be replaying entries of a lower level.
      reply.setFeatureLevel(node.parts().orElseThrow().namespace().level().number());
    }
    peers
        .addresses()
        .forEach(
            (name, address) -> {
              List<String> own =
                  name.equals(reply.getName())
                      ? reply.getAddressesList()
                      : peers.clientAddresses(name);
              if (reply.getNodesCount() < Addresses.NODES_MAX) {
                reply.addNodesBuilder().setName(name).addAllAddresses(own).addAddresses(address);
              }
            });
    return reply;
  }

  /** A node that is new to a converted cluster knows only the target profile, as its own. */
  private static boolean sharesProfile(Identity identity, Hello hello) {
    return hello.getProfile().equals(identity.getProfile())
        || hello.getProfile().equals(identity.getTargetProfile())
        || hello.getTargetProfile().equals(identity.getProfile());
  }

  private void checkCluster(Hello hello) throws PosixException {
    Identity identity = founding.identity();
    String profile = config.profile().id();
    if (!hello.getProfile().isEmpty() && !sharesProfile(identity, hello)) {
      throw new PosixException(
          Errno.MISMATCH,
          "%s runs profile %s, but %s runs profile %s: all nodes must run the same profile"
              .formatted(identity.getName(), profile, hello.getFrom(), hello.getProfile()));
    }
    boolean known = !hello.getClusterId().isEmpty() && !identity.getClusterId().isEmpty();
    if (known && !hello.getClusterId().equals(identity.getClusterId())) {
      throw new PosixException(
          Errno.MISMATCH,
          "%s belongs to cluster %s, but %s belongs to cluster %s"
              .formatted(
                  identity.getName(),
                  identity.getClusterId(),
                  hello.getFrom(),
                  hello.getClusterId()));
    }
  }
}
