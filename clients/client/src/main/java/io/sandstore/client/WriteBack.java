package io.sandstore.client;

import io.sandstore.client.internal.writeback.Deferral;
import io.sandstore.client.internal.writeback.LossRecord;
import io.sandstore.client.internal.writeback.WriteBackCache;
import io.sandstore.host.Disk;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.function.Consumer;

/**
 * Lets a client complete creates, small writes, attribute changes, renames and removals locally, in
 * directories on which it holds an exclusive lease (decision 56). It commits them in order, in
 * batches, within about 200 ms. Another client's access waits for that.
 *
 * <p>Only callers with an {@link Identity} write back, and only commands that name a file by its
 * inode or by one name in a directory. All others first wait for the pending ones. Do not run a
 * command by path concurrently with others on the same files.
 *
 * <p>Changes wait out an outage. With a {@link Storage#disk} they also survive the process
 * (decision 92). If another client got there first, this client's version becomes {@code
 * NAME.conflict-ID}. Other changes that the cluster rejects go to the disk's directory {@code
 * rescued}, or are lost without a disk. In each case these then fail: each affected user's next
 * command other than a write, the handles that wrote to an affected file, a rename or link of such
 * a file within a minute, and {@link Descriptor#sync}. Thread-safe.
 */
public final class WriteBack {

  /**
   * The places where a client keeps its pending changes.
   *
   * @param memory direct, aligned to 8 bytes and {@link #memoryBytes} long; zeros, or what a killed
   *     process has left
   * @param disk a private local directory for the journal, which one client at a time may use
   */
  public record Storage(ByteBuffer memory, Optional<Disk> disk) {

    /** Returns storage with new memory. */
    public static Storage of(Optional<Disk> disk) {
      return new Storage(ByteBuffer.allocateDirect(memoryBytes()), disk);
    }
  }

  /** An open file or directory, which learns of each loss once. Needs no closing. Thread-safe. */
  public final class Descriptor {
    private final WriteBackCache.Descriptor descriptor;

    private Descriptor(SandstoreClient caller, long inode) {
      this.descriptor = changes.openDirectory(caller.metadata(), inode);
    }

    /**
     * Makes all completed operations durable.
     *
     * @throws PosixException EIO, ENOSPC or EDQUOT if a change of this file or in this directory
     *     was lost: once for each descriptor that was open then, for each user who lost one, and
     *     for the first caller. Every loss affects the root, and its user's next sync of another
     *     directory.
     */
    public void sync() throws IOException {
      descriptor.sync();
    }
  }

  private final WriteBackCache changes;

  private WriteBack(WriteBackCache changes) {
    this.changes = changes;
  }

  /** Returns the size of the memory that {@link #enable} needs. */
  public static int memoryBytes() {
    return LossRecord.BYTES;
  }

  /**
   * Enables write-back for a client and all its identities, without a journal on disk.
   *
   * @param memory direct and aligned to 8 bytes; zeros, or what a killed process has left, whose
   *     losses are then reported
   * @param warnings receives a line about each loss
   * @throws IllegalStateException if it is already enabled, or the client has no {@link InodeCache}
   */
  public static WriteBack enable(
      SandstoreClient client, ByteBuffer memory, Consumer<String> warnings) {
    try {
      return enable(client, new Storage(memory, Optional.empty()), warnings);
    } catch (IOException e) {
      throw new UncheckedIOException(e); // Only a disk can fail.
    }
  }

  /**
   * As above. The changes that an earlier client has left on the disk are committed first.
   *
   * @throws IOException if the journal cannot be read
   */
  public static WriteBack enable(SandstoreClient client, Storage storage, Consumer<String> warnings)
      throws IOException {
    return new WriteBack(client.enableWriteBack(Deferral.ALL, storage, warnings));
  }

  /**
   * Makes all completed operations survive a power loss of this machine, by an fsync of the
   * journal. If there is no disk, or it fails, this waits for the cluster instead.
   */
  public void persist() throws IOException {
    changes.journal().persist();
  }

  /**
   * Makes all completed operations durable, and receives the reports of all users.
   *
   * @throws PosixException EIO or ENOSPC, once, if a change of this file was lost; for a directory,
   *     if any change was
   */
  public void sync(long inode, boolean isDirectory) throws IOException {
    changes.sync(inode, isDirectory);
  }

  /** Returns the descriptor for a directory that a caller opens. A {@link SandFile} has its own. */
  public Descriptor openDirectory(SandstoreClient caller, long inode) {
    return new Descriptor(caller, inode);
  }

  /**
   * Commits the pending changes and stops writing back.
   *
   * @throws PosixException as {@link #sync} does for the root; ETIMEDOUT if changes stay in the
   *     journal
   */
  public void close() throws IOException {
    changes.close();
  }
}
