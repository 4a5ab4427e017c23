package io.sandstore.host.jvm;

import com.google.protobuf.ByteString;
import io.sandstore.host.internal.Digests;
import java.io.EOFException;
import java.io.IOException;
import java.net.StandardSocketOptions;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.UserPrincipal;
import java.security.MessageDigest;
import java.time.Duration;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/** The steps that both ends of a {@link LocalRoute} share. */
final class LocalHandshake {

  /** The length of a secret and of a proof. */
  static final int BYTES = 32;

  /** Holds a read-ahead chunk. Linux lowers it to {@code net.core.wmem_max}. */
  private static final int SOCKET_BUFFER_BYTES = 2 << 20;

  /**
   * A socket's file.
   *
   * @param id differs for any other file, also at the same path on another machine: no user can set
   *     a change time
   */
  record SocketFile(String id, int uid, UserPrincipal owner) {

    static SocketFile at(Path path) throws IOException {
      Map<String, Object> stat =
          Files.readAttributes(path, "unix:dev,ino,ctime,uid,owner", LinkOption.NOFOLLOW_LINKS);
      return new SocketFile(
          stat.get("dev") + " " + stat.get("ino") + " " + stat.get("ctime") + " " + stat.get("uid"),
          (Integer) Objects.requireNonNull(stat.get("uid")),
          (UserPrincipal) Objects.requireNonNull(stat.get("owner")));
    }
  }

  private LocalHandshake() {}

  /** A digest, so that a node cannot make a client send chosen bytes to another local service. */
  static ByteString clientProof(ByteString secret) {
    return proof('c', secret);
  }

  static ByteString nodeProof(ByteString secret) {
    return proof('n', secret);
  }

  private static ByteString proof(char side, ByteString secret) {
    MessageDigest digest = Digests.create("SHA-256");
    digest.update((byte) side);
    return ByteString.copyFrom(digest.digest(secret.toByteArray()));
  }

  static void write(SocketChannel channel, ByteString proof) throws IOException {
    ByteBuffer bytes = proof.asReadOnlyByteBuffer();
    while (bytes.hasRemaining()) {
      channel.write(bytes);
    }
  }

  static ByteString read(SocketChannel channel) throws IOException {
    ByteBuffer bytes = ByteBuffer.allocate(BYTES);
    while (bytes.hasRemaining()) {
      if (channel.read(bytes) < 0) {
        throw new EOFException("the socket closed during the handshake");
      }
    }
    return ByteString.copyFrom(bytes.flip());
  }

  /** Linux uses the sender's buffer, and macOS the receiver's. Unlike TCP's, neither grows. */
  static void enlargeBuffers(SocketChannel channel) {
    try {
      channel.setOption(StandardSocketOptions.SO_SNDBUF, SOCKET_BUFFER_BYTES);
      channel.setOption(StandardSocketOptions.SO_RCVBUF, SOCKET_BUFFER_BYTES);
    } catch (IOException _) {
      // The default buffers work too.
    }
  }

  /**
   * Returns the decision whether to keep a channel. False closes the channel, and is the decision
   * after {@code limit}.
   */
  static CompletableFuture<Boolean> closeUnlessKept(SocketChannel channel, Duration limit) {
    CompletableFuture<Boolean> keep = new CompletableFuture<>();
    keep.completeOnTimeout(false, limit.toNanos(), TimeUnit.NANOSECONDS)
        .thenAccept(
            kept -> {
              if (!kept) {
                close(channel);
              }
            });
    return keep;
  }

  private static void close(SocketChannel channel) {
    try {
      channel.close();
    } catch (IOException _) {
      // It has carried no frame.
    }
  }
}
