package io.sandstore.block;

import io.sandstore.replication.BlockSink;
import io.sandstore.replication.Configurations;
import io.sandstore.wire.Configuration;
import io.sandstore.wire.Member;
import java.io.IOException;
import java.util.List;
import java.util.Optional;

/**
 * Passes the namespace's block events to this member's store. Storage members skip inline blocks.
 */
final class MemberSink implements BlockSink {
  private final long self;
  private final BlockStore store;
  private volatile boolean storage;
  private volatile Optional<SurplusCopies> surplus = Optional.empty();

  MemberSink(long self, BlockStore store) {
    this.self = self;
    this.store = store;
  }

  void connect(SurplusCopies copies) {
    surplus = Optional.of(copies);
  }

  @Override
  public void configure(Configuration members) {
    storage = Configurations.byId(members, self).filter(Member::getStorage).isPresent();
  }

  @Override
  public void holdersChanged(long source, long target, List<Long> blocks) {
    surplus.ifPresent(copies -> copies.holdersChanged(source, target, blocks));
  }

  @Override
  public void stage(long block, byte[] data) {
    if (!storage) {
      store.stage(block, data);
    }
  }

  @Override
  public long roomToStage() {
    return store.roomToStage();
  }

  @Override
  public void writeStaged() throws IOException {
    store.writeStaged();
  }

  @Override
  public void release(List<Long> blocks) {
    store.release(blocks);
  }

  @Override
  public void force() throws IOException {
    store.force();
  }

  @Override
  public void restored() {
    store.restored();
  }
}
