package io.sandstore.client.nio;

import io.sandstore.host.internal.IoCall;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.AsynchronousFileChannel;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.CompletionHandler;
import java.nio.channels.FileLock;
import java.nio.channels.NonReadableChannelException;
import java.nio.channels.NonWritableChannelException;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** A channel whose reads and writes are calls of another, on threads of an executor. */
final class SandAsynchronousChannel extends AsynchronousFileChannel {

  private final SandFileChannel channel;
  private final Executor executor;

  SandAsynchronousChannel(SandFileChannel channel, Executor executor) {
    this.channel = channel;
    this.executor = executor;
  }

  private <T, A> void begin(
      IoCall<T> action, @Nullable A attachment, CompletionHandler<T, ? super A> handler) {
    execute(
        action,
        result -> handler.completed(result, attachment),
        e -> handler.failed(e, attachment));
  }

  private <T> void execute(IoCall<T> action, Consumer<T> completed, Consumer<Throwable> failed) {
    executor.execute(
        () -> {
          T result;
          try {
            result = action.run();
          } catch (IOException | RuntimeException e) {
            failed.accept(e);
            return;
          }
          completed.accept(result);
        });
  }

  private <T> Future<T> begin(IoCall<T> action) {
    CompletableFuture<T> done = new CompletableFuture<>();
    execute(action, done::complete, done::completeExceptionally);
    return done;
  }

  private void checkRead(ByteBuffer into, long position) {
    SandFileChannel.checkNotNegative(position, "position");
    SandFileChannel.checkTakes(into);
    if (!channel.isReadable()) {
      throw new NonReadableChannelException();
    }
  }

  private void checkWrite(ByteBuffer from, long position) {
    Objects.requireNonNull(from, "buffer");
    SandFileChannel.checkNotNegative(position, "position");
    if (!channel.isWritable()) {
      throw new NonWritableChannelException();
    }
  }

  @Override
  public <A> void read(
      ByteBuffer into,
      long position,
      @Nullable A attachment,
      CompletionHandler<Integer, ? super A> handler) {
    Objects.requireNonNull(handler, "handler");
    checkRead(into, position);
    begin(() -> channel.read(into, position), attachment, handler);
  }

  @Override
  public Future<Integer> read(ByteBuffer into, long position) {
    checkRead(into, position);
    return begin(() -> channel.read(into, position));
  }

  @Override
  public <A> void write(
      ByteBuffer from,
      long position,
      @Nullable A attachment,
      CompletionHandler<Integer, ? super A> handler) {
    Objects.requireNonNull(handler, "handler");
    checkWrite(from, position);
    begin(() -> channel.write(from, position), attachment, handler);
  }

  @Override
  public Future<Integer> write(ByteBuffer from, long position) {
    checkWrite(from, position);
    return begin(() -> channel.write(from, position));
  }

  @Override
  public long size() throws IOException {
    return channel.size();
  }

  @Override
  public AsynchronousFileChannel truncate(long size) throws IOException {
    channel.truncate(size);
    return this;
  }

  @Override
  public void force(boolean metaData) throws IOException {
    channel.force(metaData);
  }

  @Override
  public <A> void lock(
      long position,
      long size,
      boolean shared,
      @Nullable A attachment,
      CompletionHandler<FileLock, ? super A> handler) {
    Objects.requireNonNull(handler, "handler");
    begin(locking(position, size, shared), attachment, handler);
  }

  @Override
  public Future<FileLock> lock(long position, long size, boolean shared) {
    return begin(locking(position, size, shared));
  }

  /** What is wrong with the request is thrown at once, as the contract has it; a wait is not. */
  private IoCall<FileLock> locking(long position, long size, boolean shared) {
    try {
      ChannelLocks.Lock claimed = channel.claim(position, size, shared, this);
      return () -> channel.lock(claimed);
    } catch (ClosedChannelException e) {
      return () -> {
        throw e;
      };
    }
  }

  @Override
  public @Nullable FileLock tryLock(long position, long size, boolean shared) throws IOException {
    return channel.tryLock(channel.claim(position, size, shared, this));
  }

  @Override
  public boolean isOpen() {
    return channel.isOpen();
  }

  @Override
  public void close() throws IOException {
    channel.close();
  }
}
