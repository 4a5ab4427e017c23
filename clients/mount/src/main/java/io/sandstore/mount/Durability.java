package io.sandstore.mount;

import io.sandstore.client.SandstoreClient;
import io.sandstore.client.WriteBack;
import java.io.IOException;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Makes completed operations durable. Without write-back they already are. */
final class Durability {

  private static final Logger LOG = LoggerFactory.getLogger(Durability.class);

  private final @Nullable WriteBack writeBack;

  /**
   * @param writeBackMemory see {@link WriteBack#enable}; null for a mount without write-back
   */
  Durability(SandstoreClient client, @Nullable ByteBuffer writeBackMemory) {
    writeBack =
        writeBackMemory == null ? null : WriteBack.enable(client, writeBackMemory, LOG::warn);
  }

  boolean writesBack() {
    return writeBack != null;
  }

  /** See {@link WriteBack#sync}. */
  void sync(long inode, boolean isDirectory) throws IOException {
    if (writeBack != null) {
      writeBack.sync(inode, isDirectory);
    }
  }

  void close() {
    try {
      if (writeBack != null) {
        writeBack.close();
      }
    } catch (IOException e) {
      LOG.warn("cannot complete write-back: {}", e.getMessage());
    }
  }
}
