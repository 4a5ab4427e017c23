package io.sandstore.client;

import io.sandstore.client.internal.metadata.MetadataClient;
import io.sandstore.client.internal.writeback.Deferral;
import io.sandstore.client.internal.writeback.NameClaims;
import io.sandstore.client.internal.writeback.WriteBackCache;
import io.sandstore.rpc.PosixException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.function.Consumer;

/**
 * Lets a new file take one commit (decision 132). In a directory on which the client holds an
 * exclusive lease, its create, size, attributes and first writes complete locally. They are
 * committed together by the file's first flush or close, before any other command, or after 100 ms.
 *
 * <p>It applies to the same callers and calls as {@link WriteBack}, and excludes it. If a change is
 * rejected or ends with its process, the handles of that file fail. Thread-safe.
 */
public final class DeferredCreates {

  /** Ties the changes of one program to the files that it has created. Thread-safe. */
  public final class Fence {
    private final NameClaims claims = changes.newClaims();

    private Fence() {}

    /**
     * Runs an action. If a create in an earlier action is rejected, its changes fail like those
     * under a lost lock, even if they were buffered.
     */
    public <T> T call(LockFence.Action<T> action) throws IOException {
      return client.session.under(claims, action::run);
    }

    /** Returns true if a create is pending or was rejected. */
    public boolean isActive() {
      return claims.isActive();
    }

    /** Returns true if a create was rejected. This is final. */
    public boolean isLost() {
      return claims.isLost();
    }

    /**
     * Verifies that no create was rejected so far.
     *
     * @throws PosixException ENOSPC or EDQUOT if that was the cause, and otherwise ESTALE
     */
    public void check() throws PosixException {
      claims.checkNotLost();
    }

    /** Returns true once for each name whose create was rejected. */
    public boolean takeLostName(long directory, String name) {
      return claims.takeLostName(MetadataClient.location(directory, name));
    }
  }

  private final SandstoreClient client;
  private final WriteBackCache changes;

  private DeferredCreates(SandstoreClient client, WriteBackCache changes) {
    this.client = client;
    this.changes = changes;
  }

  /**
   * Enables deferred creates for a client and all its identities.
   *
   * @param memory as for {@link WriteBack.Storage#memory}
   * @param warnings receives a line about each loss
   * @throws IllegalStateException as {@link WriteBack#enable} does
   */
  public static DeferredCreates enable(
      SandstoreClient client, ByteBuffer memory, Consumer<String> warnings) throws IOException {
    WriteBack.Storage storage = new WriteBack.Storage(memory, Optional.empty());
    return new DeferredCreates(
        client, client.enableWriteBack(Deferral.NEW_FILES, storage, warnings));
  }

  public Fence newFence() {
    return new Fence();
  }

  /** Returns true if a file's changes are deferred, or one of them may be pending. */
  public boolean isUnfinished(long inode) {
    return changes.isUnfinished(inode);
  }

  /** Waits until all earlier changes are committed, or their handles have failed. */
  public void commit() throws IOException {
    changes.drain();
  }

  /** Commits the pending changes, and defers no more. */
  public void close() throws IOException {
    changes.close();
  }
}
