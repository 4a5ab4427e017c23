package io.sandstore.namespace;

import io.sandstore.block.HolderMask;
import io.sandstore.wire.Batch;
import io.sandstore.wire.Command;
import io.sandstore.wire.Configuration;
import io.sandstore.wire.Location;
import io.sandstore.wire.Member;
import io.sandstore.wire.Outcome;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** That of a cluster of one node, in memory; commands are applied to it one by one. */
public final class TestNamespace {

  private static final long BEGAN_MS = 1_700_000_000_000L;

  final Namespace namespace;
  final List<Batch> log = new ArrayList<>();
  private long index;

  TestNamespace() {
    this(FeatureLevel.newest());
  }

  TestNamespace(FeatureLevel level) {
    namespace = empty(FeatureLevel.newest(), level);
  }

  static Namespace empty() {
    return empty(FeatureLevel.newest(), FeatureLevel.newest());
  }

  public static Namespace empty(FeatureLevel known, FeatureLevel founded) {
    Namespace namespace =
        new Namespace(
            new NamespaceModelTest.Memory(), new HolderMask(), known, founded, Optional.empty());
    namespace.configure(
        Configuration.newBuilder().addMembers(Member.newBuilder().setId(7).setName("n")).build());
    return namespace;
  }

  /** A millisecond after the one before. */
  Outcome apply(Command.Builder command) {
    Batch batch =
        Batch.newBuilder()
            .setTimeMs(BEGAN_MS + ++index)
            .setElapsedMs(1)
            .addCommands(command)
            .build();
    log.add(batch);
    return namespace.apply(index, batch).getFirst();
  }

  static Location at(String path) {
    return Location.newBuilder().setPath(path).build();
  }
}
