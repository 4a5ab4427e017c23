package io.sandstore.mount;

import io.sandstore.client.DeferredCreates;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.WriteBack;
import io.sandstore.host.Failures;
import io.sandstore.mount.internal.files.OpenFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Makes the operations durable that have completed before their commit. */
final class Durability {

  /** Selects the operations that may complete before their commit. */
  sealed interface Mode {}

  /** None. */
  record Synchronous() implements Mode {}

  /** Those of a new file, until it is closed. See {@link DeferredCreates#enable}. */
  record NewFiles(ByteBuffer memory) implements Mode {}

  /** Most. */
  record WrittenBack(WriteBack.Storage storage) implements Mode {}

  private static final Logger LOG = LoggerFactory.getLogger(Durability.class);

  private final @Nullable WriteBack writeBack;
  private final @Nullable DeferredCreates creates;
  private final Map<Long, WriteBack.Descriptor> directories = new ConcurrentHashMap<>();

  Durability(SandstoreClient client, Mode mode) throws IOException {
    writeBack =
        mode instanceof WrittenBack(WriteBack.Storage storage)
            ? WriteBack.enable(client, storage, LOG::warn)
            : null;
    creates =
        mode instanceof NewFiles(ByteBuffer memory)
            ? DeferredCreates.enable(client, memory, LOG::warn)
            : null;
  }

  boolean writesBack() {
    return writeBack != null;
  }

  Optional<DeferredCreates> creates() {
    return Optional.ofNullable(creates);
  }

  /** See {@link DeferredCreates#isUnfinished}. */
  boolean isUnfinished(long inode) {
    return creates != null && creates.isUnfinished(inode);
  }

  /** Commits the new files that are still open. */
  void commitNewFiles() throws IOException {
    if (creates != null) {
      creates.commit();
    }
  }

  /** Commits the pending operations, and reports the losses that concern a flushed file. */
  void sync(OpenFile file) throws IOException {
    if (writeBack != null) {
      file.file().fsync();
    }
    commitNewFiles();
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
    commitNewFiles();
  }

  void closeDirectory(long handle) {
    directories.remove(handle);
  }

  void close() {
    try {
      if (writeBack != null) {
        writeBack.close();
      }
      if (creates != null) {
        creates.close();
      }
    } catch (IOException e) {
      LOG.warn("cannot commit the pending operations: {}", Failures.describe(e));
    }
  }
}
