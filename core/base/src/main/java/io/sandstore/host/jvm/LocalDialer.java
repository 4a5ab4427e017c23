package io.sandstore.host.jvm;

import io.sandstore.host.Logs;
import io.sandstore.host.jvm.LocalHandshake.SocketFile;
import io.sandstore.wire.SocketOffer;
import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import jdk.net.ExtendedSocketOptions;
import org.slf4j.Logger;

/**
 * The client's end of a {@link LocalRoute}. Thread-safe.
 *
 * <p>The secret alone would not stop a process that listens at the offered path and relays both
 * proofs. So the file must be the very one that the node created, which shows that the node runs on
 * this machine and as which user, and the kernel must report that user for the listening process.
 */
final class LocalDialer implements LocalRoute {

  private static final Logger log = Logs.of(LocalDialer.class);

  private final Duration timeout;

  LocalDialer(Duration timeout) {
    this.timeout = timeout;
  }

  @Override
  public Optional<SocketChannel> connect(SocketOffer offer) {
    try {
      Path path = Path.of(offer.getPath());
      SocketFile file = SocketFile.at(path);
      if (!file.id().equals(offer.getFileId())) {
        throw new IOException("it is not the file that the node created");
      }
      if (ModuleLayer.boot().findModule("jdk.net").isEmpty()) {
        throw new IOException("this Java runtime lacks the module jdk.net");
      }
      return Optional.of(authenticate(path, file, offer));
    } catch (IOException | IllegalArgumentException | UnsupportedOperationException e) {
      log.debug("using TLS instead of the node's socket: {}", e.toString());
      return Optional.empty();
    }
  }

  private SocketChannel authenticate(Path path, SocketFile file, SocketOffer offer)
      throws IOException {
    SocketChannel channel = SocketChannel.open(StandardProtocolFamily.UNIX);
    CompletableFuture<Boolean> keep = LocalHandshake.closeUnlessKept(channel, timeout);
    try {
      LocalHandshake.enlargeBuffers(channel);
      channel.connect(UnixDomainSocketAddress.of(path));
      if (!channel.getOption(ExtendedSocketOptions.SO_PEERCRED).user().equals(file.owner())) {
        throw new IOException("another user than the node's listens on it");
      }
      LocalHandshake.write(channel, LocalHandshake.clientProof(offer.getSecret()));
      byte[] expected = LocalHandshake.nodeProof(offer.getSecret()).toByteArray();
      if (!MessageDigest.isEqual(expected, LocalHandshake.read(channel).toByteArray())) {
        throw new IOException("the process that listens on it does not know the secret");
      }
      if (!keep.complete(true)) {
        throw new IOException("the handshake timed out");
      }
      return channel;
    } finally {
      keep.complete(false);
    }
  }
}
