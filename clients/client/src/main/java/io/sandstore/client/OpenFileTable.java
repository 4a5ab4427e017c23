package io.sandstore.client;

import io.sandstore.client.internal.io.BufferReclaimer;
import io.sandstore.client.internal.io.ClosedFileReporter;
import io.sandstore.client.internal.io.FileFences;
import io.sandstore.client.internal.io.WriteBuffers;
import io.sandstore.client.internal.metadata.MetadataClient;
import io.sandstore.client.internal.session.AccessMode;
import io.sandstore.client.internal.session.HandoverState;
import io.sandstore.client.internal.transport.ClusterClient;
import io.sandstore.client.internal.transport.FromWire;
import io.sandstore.host.Host;
import io.sandstore.host.internal.IoCall;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Attributes;
import io.sandstore.wire.Errno;
import io.sandstore.wire.FileType;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The open files of one client. Assigns handle IDs, enforces the limit on open files and moves
 * buffers between the files. Thread-safe.
 */
final class OpenFileTable implements BufferReclaimer {

  /** Constructs a handle. */
  interface Factory {
    SandFile create(
        MetadataClient caller,
        long id,
        FileStat stat,
        AccessMode mode,
        HandoverState.@Nullable Open record);
  }

  private record IdleBuffer(SandFile file, int bytes) {}

  private final WriteBuffers writeBuffers;
  private final Semaphore readAheadPermits;
  private final int readAheadLimit;
  private final Factory factory;
  private final FileFences fences;
  private final @Nullable HandoverState handover;
  private final AtomicLong lastId;
  private final Semaphore permits = new Semaphore(HandoverState.OPEN_MAX);

  /** Sorted by handle ID, because a simulation needs a deterministic iteration order. */
  private final Set<SandFile> files =
      new ConcurrentSkipListSet<>(Comparator.comparingLong(SandFile::id));

  private final OpenFileKeeper keeper;
  private final ClosedFileReporter closedFiles;

  /**
   * @param handover records the open files for a successor process; null if there will be none
   */
  OpenFileTable(
      Host host,
      ClusterClient cluster,
      BooleanSupplier closing,
      WriteBuffers writeBuffers,
      Semaphore readAheadPermits,
      Factory factory,
      FileFences fences,
      @Nullable HandoverState handover) {
    this.writeBuffers = writeBuffers;
    this.readAheadPermits = readAheadPermits;
    this.readAheadLimit = readAheadPermits.availablePermits();
    this.factory = factory;
    this.fences = fences;
    this.handover = handover;
    this.lastId = new AtomicLong(handover == null ? 0 : handover.serial());
    this.closedFiles = new ClosedFileReporter(host, cluster, closing);
    this.keeper =
        new OpenFileKeeper(host, cluster, closing, Collections.unmodifiableSet(files), closedFiles);
  }

  OpenFileKeeper keeper() {
    return keeper;
  }

  /**
   * Opens a file. The resolver runs only if the table has a free slot, so a call that exceeds the
   * limit creates nothing.
   *
   * @param name identifies the file in error messages
   * @throws PosixException EMFILE if {@link HandoverState#OPEN_MAX} files are open
   */
  SandFile open(
      MetadataClient metadata, String name, Set<OpenFlag> flags, IoCall<FileStat> resolver)
      throws IOException {
    if (!permits.tryAcquire()) {
      throw new PosixException(
          Errno.EMFILE,
          "cannot open "
              + name
              + ": this client has "
              + HandoverState.OPEN_MAX
              + " files open, which is the limit");
    }
    boolean opened = false;
    try {
      FileStat stat = resolver.run();
      fences.beforeOpen(stat.inode());
      long id = lastId.incrementAndGet();
      boolean readable = !flags.contains(OpenFlag.O_WRONLY);
      boolean writable = !flags.contains(OpenFlag.O_RDONLY);
      AccessMode mode = new AccessMode(readable, writable, flags.contains(OpenFlag.O_APPEND));
      HandoverState.Open record = handover == null ? null : handover.open(id, stat.inode(), mode);
      SandFile file = factory.create(metadata, id, stat, mode, record);
      add(file);
      keeper.start();
      opened = true;
      return file;
    } finally {
      if (!opened) {
        permits.release();
      }
    }
  }

  /**
   * Reopens the predecessor's files with their IDs, access modes and locks. Waits for no request.
   */
  List<SandFile> reopenFiles(MetadataClient metadata) {
    List<SandFile> reopened = new ArrayList<>();
    for (HandoverState.Open record :
        handover == null ? List.<HandoverState.Open>of() : handover.files()) {
      Attributes known =
          Attributes.newBuilder().setInode(record.inode()).setType(FileType.REGULAR).build();
      SandFile file =
          factory.create(metadata, record.id(), FromWire.stat(known), record.mode(), record);
      permits.acquireUninterruptibly(); // The predecessor had the same limit.
      file.inherit();
      add(file);
      reopened.add(file);
    }
    if (!reopened.isEmpty()) {
      keeper.start();
      // The predecessor's last report may be old, and this process may not live to its first one.
      keeper.report();
    }
    return reopened;
  }

  private void add(SandFile file) {
    closedFiles.opened(file.inode());
    files.add(file);
  }

  /** Frees the slot of a closed file, and its handover record if it has one. */
  void remove(SandFile file, HandoverState.@Nullable Open record) {
    if (files.remove(file)) {
      if (record != null) {
        record.close();
      }
      permits.release();
      closedFiles.closed(file.inode(), file.writer.isNameless());
    }
  }

  /**
   * Closes every file and returns the last failure, or null. After the first timeout the remaining
   * files discard their unflushed data, so an unreachable cluster costs one timeout in total.
   */
  @Nullable IOException closeAll() {
    IOException failure = null;
    PosixException timeout = null;
    for (SandFile file : List.copyOf(files)) {
      try (file) {
        if (timeout != null) {
          file.buffers.abandon(timeout);
        }
      } catch (IOException e) {
        failure = e;
        if (e instanceof PosixException error && error.errno() == Errno.ETIMEDOUT) {
          timeout = error;
        }
      }
    }
    return failure;
  }

  @Override
  public void reclaimWriteBuffer() {
    if (writeBuffers.areEnoughUploading()) {
      return; // The cluster is the bottleneck, and smaller blocks would slow it further.
    }
    List<IdleBuffer> buffers =
        files.stream()
            .map(file -> new IdleBuffer(file, file.buffers.idleBytes()))
            .filter(buffer -> buffer.bytes > 0)
            .sorted(Comparator.comparingInt(IdleBuffer::bytes).reversed())
            .toList();

    for (IdleBuffer buffer : buffers) {
      if (buffer.file.buffers.tryUploadEarly()) {
        return;
      }
    }
  }

  @Override
  public boolean tryAcquireReadAhead(long handleId) {
    if (readAheadPermits.tryAcquire()) {
      return true;
    }
    List<SandFile> readers =
        files.stream().filter(file -> file.id() != handleId && file.readAheadHeld() > 0).toList();
    int share = Math.max(1, readAheadLimit / (readers.size() + 1));
    for (SandFile reader : readers) {
      reader.buffers.trimReadAhead(share);
      if (readAheadPermits.tryAcquire()) {
        return true;
      }
    }
    return false;
  }
}
