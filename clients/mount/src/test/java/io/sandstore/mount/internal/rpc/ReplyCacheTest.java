package io.sandstore.mount.internal.rpc;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.ByteBuffer;
import java.util.OptionalInt;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class ReplyCacheTest {

  private final AtomicInteger runs = new AtomicInteger();

  @Test
  void oldestReplyIsDroppedAtTheLimit() {
    ReplyCache cache = new ReplyCache(_ -> true);
    IntStream.range(0, ReplyCache.REPLIES_MAX).forEach(xid -> call(cache, xid));
    call(cache, 0);
    assertThat(runs).hasValue(ReplyCache.REPLIES_MAX);

    call(cache, ReplyCache.REPLIES_MAX);
    call(cache, 0);
    assertThat(runs).hasValue(ReplyCache.REPLIES_MAX + 2);
  }

  @Test
  void replyThatAsksForARetryIsNotCached() {
    ReplyCache cache = new ReplyCache(_ -> false);
    call(cache, 1);
    call(cache, 1);
    assertThat(runs).hasValue(2);
  }

  private void call(ReplyCache cache, int xid) {
    RpcCall call = new RpcCall(xid, 1, 1, 1, OptionalInt.empty(), ByteBuffer.allocate(0));
    cache.once(call, () -> new XdrWriter().int32(runs.incrementAndGet()).toBuffer());
  }
}
