package io.sandstore.mount;

import io.sandstore.client.SandstoreClient;
import io.sandstore.client.WriteBack;
import io.sandstore.host.Failures;
import io.sandstore.mount.internal.files.OpenFile;
import java.io.IOException;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Makes completed operations durable. Without write-back they already are. */
final class Durability {

  private static final Logger LOG = LoggerFactory.getLogger(Durability.class);

  private final @Nullable WriteBack writeBack;
  private final Map<Long, WriteBack.Descriptor> directories = new ConcurrentHashMap<>();

  /**
   * @param storage null for a mount without write-back
   */
  Durability(SandstoreClient client, WriteBack.@Nullable Storage storage) throws IOException {
    writeBack = storage == null ? null : WriteBack.enable(client, storage, LOG::warn);
  }

  boolean writesBack() {
    return writeBack != null;
  }

  /** Commits the pending operations, and reports the losses that concern a flushed file. */
  void sync(OpenFile file) throws IOException {
    if (writeBack != null) {
      file.file().fsync();
    }
  }

  void openDirectory(SandstoreClient caller, long inode, long handle) {
    if (writeBack != null) {
      directories.put(handle, writeBack.openDirectory(caller, inode));
    }
  }

  /** See {@link WriteBack.Descriptor#sync}. An unknown handle counts as newly opened. */
  void syncDirectory(SandstoreClient caller, long inode, long handle) throws IOException {
    if (writeBack != null) {
      directories.getOrDefault(handle, writeBack.openDirectory(caller, inode)).sync();
    }
  }

  void closeDirectory(long handle) {
    directories.remove(handle);
  }

  void close() {
    try {
      if (writeBack != null) {
        writeBack.close();
      }
    } catch (IOException e) {
      LOG.warn("cannot complete write-back: {}", Failures.describe(e));
    }
  }
}
