package io.sandstore.client;

import io.sandstore.wire.Attributes;
import io.sandstore.wire.FileType;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Lets a process continue the requests and open files of a predecessor that was killed, as the
 * mount does after a crash. The two processes share a {@link Handover}. Thread-safe.
 */
final class MountTakeover {

  private final Numbers requests;
  private final OpenFileTable openFiles;
  private final @Nullable Handover handover;

  /**
   * @param handover null if the client has neither a predecessor nor a successor
   */
  MountTakeover(Numbers requests, OpenFileTable openFiles, @Nullable Handover handover) {
    this.requests = requests;
    this.openFiles = openFiles;
    this.handover = handover;
  }

  /** Stops the client, and returns an empty handover for its replacement if it had one. */
  @Nullable Handover reset(Runnable stop) {
    if (handover == null) {
      stop.run();
      return null;
    }
    return handover.reset(stop);
  }

  /** Runs a request that a successor can repeat under the same ID without applying it twice. */
  <T> T run(long requestId, SandstoreClient.Request<T> request) throws IOException {
    try {
      return requests.call(requestId, request);
    } catch (InterruptedException e) {
      throw ClientContext.interrupted(e);
    }
  }

  /** Records that a request will not be repeated. */
  void complete(long requestId) {
    requests.answered(requestId);
  }

  /** Completes every request of the predecessor except those that will be repeated. */
  void completeAllExcept(Set<Long> requestIds) {
    requests.answeredAllBut(requestIds);
  }

  /**
   * Reopens the predecessor's files with their IDs, access modes and locks. Waits for no request.
   */
  List<SandFile> reopenFiles(MetadataClient metadata) {
    List<SandFile> files = new ArrayList<>();
    for (Handover.Open record : handover == null ? List.<Handover.Open>of() : handover.files()) {
      Attributes known =
          Attributes.newBuilder().setInode(record.inode()).setType(FileType.REGULAR).build();
      files.add(openFiles.adopt(metadata, FileStat.of(known), record));
    }
    if (!files.isEmpty()) {
      openFiles.keeper().start();
      // The predecessor's last report may be old, and this process may not live to its first one.
      openFiles.keeper().report();
    }
    return files;
  }
}
