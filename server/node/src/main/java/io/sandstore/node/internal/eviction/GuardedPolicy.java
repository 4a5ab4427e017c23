package io.sandstore.node.internal.eviction;

import io.sandstore.component.EvictionPolicy;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Keeps eviction going if a policy throws: such files go last, least recently used first. */
final class GuardedPolicy implements EvictionPolicy {

  private static final Logger log = LoggerFactory.getLogger(GuardedPolicy.class);

  private final EvictionPolicy policy;
  private final AtomicBoolean warned = new AtomicBoolean();

  GuardedPolicy(EvictionPolicy policy) {
    this.policy = policy;
  }

  @Override
  public long rank(long bytes, long idleMillis) {
    try {
      return policy.rank(bytes, idleMillis);
    } catch (RuntimeException | LinkageError e) {
      if (!warned.getAndSet(true)) {
        log.warn("the eviction policy failed; files for which it fails are evicted last", e);
      }
      return Long.MIN_VALUE;
    }
  }
}
