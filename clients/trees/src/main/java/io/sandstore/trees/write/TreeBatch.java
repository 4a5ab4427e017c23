package io.sandstore.trees.write;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.FileStat;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.tree.Outages;
import io.sandstore.client.internal.tree.StepBatch;
import io.sandstore.client.internal.tree.StepBatch.Result;
import io.sandstore.client.internal.tree.StepBatch.Target;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.time.Duration;

/**
 * Creates directories and symbolic links, and sets attributes, with many steps in one command. If a
 * directory cannot be created, only its own result gets an error, and not those of its contents.
 *
 * <p>Call {@link #flush} at the end. Not thread-safe.
 */
public final class TreeBatch {
  private final StepBatch steps;
  private final TreeWriter writer;
  private final Outages outages;

  /** Creates a batch that fails in an outage. */
  public TreeBatch(SandstoreClient client) {
    this(client, new Outages(client, Duration.ZERO, _ -> {}));
  }

  public TreeBatch(SandstoreClient client, Outages outages) {
    this.steps = new StepBatch(client.parts());
    this.writer = new TreeWriter(client);
    this.outages = outages;
  }

  /** Creates a directory unless it exists. Later steps can use it immediately. */
  public Target mkdir(Target parent, String name, int mode, Result result) throws IOException {
    return outages.get(() -> steps.mkdir(parent, name, mode, ifCreated(parent, result)));
  }

  /**
   * Creates a symbolic link, and sets its owner and times. If another entry than the expected one
   * has the name, the {@link TreeWriter} applies the link's policy to it.
   */
  public void symlink(Target parent, NewEntry link, Result result) throws IOException {
    String name = link.at().name();
    FileStat old = link.existing() instanceof Existing.Update policy ? policy.old() : null;
    if (old != null) {
      outages.run(() -> steps.unlink(parent.inode(), name, old.inode(), 0, _ -> {}));
    }
    Result orAlone =
        new Result() {
          @Override
          public void rejected(PosixException cause) throws IOException {
            if (cause.errno() == Errno.EEXIST && !(link.existing() instanceof Existing.Keep)) {
              createAlone(link, result);
            } else {
              result.rejected(cause);
            }
          }

          @Override
          public void applied() {
            result.applied();
          }
        };
    Target created =
        outages.get(
            () -> steps.symlink(parent, name, link.linkTarget(), ifCreated(parent, orAlone)));
    AttributeChange change = link.attributes().change();
    if (!change.equals(AttributeChange.NONE)) {
      Result onlyFailure = cause -> result.rejected(cause);
      outages.run(() -> steps.setattr(created, change, ifCreated(created, onlyFailure)));
    }
  }

  /** Sets the owner, mode and times of an existing entry. A directory must have its contents. */
  public void setAttributes(long inode, AttributeChange change, Result result) throws IOException {
    outages.run(() -> steps.setattr(StepBatch.existing(inode), change, result));
  }

  /** Returns when every step has its result. */
  public void flush() throws IOException {
    outages.run(steps::flush);
  }

  private void createAlone(NewEntry entry, Result result) throws IOException {
    try {
      outages.run(() -> writer.create(entry));
    } catch (PosixException e) {
      if (Outages.isOutage(e)) {
        throw e;
      }
      result.rejected(e);
      return;
    }
    result.applied();
  }

  /** Drops the error of a step if the entry that it needs has failed. */
  private static Result ifCreated(Target needed, Result result) {
    return new Result() {
      @Override
      public void rejected(PosixException cause) throws IOException {
        if (needed.inode() != 0) {
          result.rejected(cause);
        }
      }

      @Override
      public void applied() {
        result.applied();
      }
    };
  }
}
