package io.sandstore.client.internal.writeback;

import com.google.protobuf.ByteString;
import io.sandstore.client.internal.commit.CompoundPacker;
import io.sandstore.client.internal.commit.Requester;
import io.sandstore.client.internal.transport.ClusterClient;
import io.sandstore.host.Host;
import io.sandstore.rpc.PosixException;
import io.sandstore.task.internal.Uninterrupted;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.wire.Ask;
import io.sandstore.wire.Command;
import io.sandstore.wire.Compound;
import io.sandstore.wire.CreateUnnamed;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Header;
import io.sandstore.wire.JournalEntry;
import io.sandstore.wire.JournalHeader;
import io.sandstore.wire.Link;
import io.sandstore.wire.Location;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.Query;
import io.sandstore.wire.StatFs;
import io.sandstore.wire.WriteBlock;
import java.io.IOException;
import java.time.Duration;
import java.util.EnumSet;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** Sends a journal's changes to the cluster. One thread at a time uses it. */
public final class JournalSender {

  /** In the header of a journal that lives only as long as its mount's cluster. */
  static final String ANY_CLUSTER = "";

  /** Errors of a whole command that a later attempt would get too. */
  private static final Set<Errno> PERMANENT =
      EnumSet.of(
          Errno.ENOENT,
          Errno.EACCES,
          Errno.EPERM,
          Errno.EROFS,
          Errno.EINVAL,
          Errno.E2BIG,
          Errno.EDQUOT,
          Errno.EBADF);

  /** Steps whose data is being uploaded. */
  private record Upload(
      List<CompoundPacker.Item> items,
      JoinedWrites joined,
      CompletableFuture<Compound.Builder> command) {}

  private final Host host;
  private final ClusterClient cluster;
  private final CompoundPacker packer;
  private @Nullable Upload ahead;

  public JournalSender(Host host, ClusterClient cluster, int inlineBytes, Deferral deferral) {
    this.host = host;
    this.cluster = cluster;
    // Only data that was acknowledged may use the disks' reserve.
    WriteBlock options = WriteBlock.newBuilder().setWrittenBack(deferral == Deferral.ALL).build();
    this.packer = new CompoundPacker(cluster, inlineBytes, options);
  }

  Duration timeout() {
    return cluster.timeout();
  }

  /** Returns the size of the next batch if its upload has started. */
  OptionalInt stepsAhead() {
    return ahead == null ? OptionalInt.empty() : OptionalInt.of(ahead.items.size());
  }

  /**
   * Commits a batch.
   *
   * @param next the following batch if its upload should overlap this commit; otherwise empty
   * @param mayRepeat whether the cluster may have received some of the changes before
   */
  Outcome commit(
      JournalHeader journal,
      List<CompoundPacker.Item> batch,
      List<CompoundPacker.Item> next,
      boolean mayRepeat)
      throws IOException {
    requireCluster(journal.getCluster());
    boolean mayJoin = !mayRepeat && journal.getRow() != 0;
    Upload begun = ahead;
    assert begun == null || begun.items.equals(batch) : "the upload belongs to other changes";
    ahead = null;
    Upload following = next.isEmpty() ? null : upload(next, mayJoin);
    JoinedWrites joined = begun == null ? new JoinedWrites(batch, mayJoin) : begun.joined;
    Compound.Builder steps = begun == null ? packer.upload(joined.steps) : begun.command.join();
    steps.setReserved(true).setJournal(journal.getRow());
    Outcome outcome =
        joined.inChanges(send(batch.getFirst().caller(), Command.newBuilder().setCompound(steps)));
    ahead = outcome.getValue() == batch.size() ? following : null;
    return outcome;
  }

  private Upload upload(List<CompoundPacker.Item> items, boolean mayJoin) {
    JoinedWrites joined = new JoinedWrites(items, mayJoin);
    return new Upload(
        items, joined, Uninterrupted.start(host, "upload", () -> packer.upload(joined.steps)));
  }

  private Outcome send(Requester caller, Command.Builder command) throws IOException {
    return caller.commit(command, cluster.deadline());
  }

  /** In another cluster, the same numbers mean other files. */
  private void requireCluster(String id) throws IOException {
    if (cluster.clusterId().isEmpty()) {
      cluster.call(
          Header.newBuilder()
              .setAsk(
                  Ask.newBuilder()
                      .setQuery(Query.newBuilder().setStatFs(StatFs.getDefaultInstance()))));
    }
    if (!isCluster(id)) {
      throw new PosixException(Errno.ENOENT, "the changes were made in another cluster, " + id);
    }
  }

  boolean isCluster(String id) {
    return id.equals(ANY_CLUSTER) || id.equals(cluster.clusterId());
  }

  /** Returns true if a batch that failed as a whole may succeed later. */
  boolean isTemporary(Throwable failure) {
    try {
      cluster.requireNotAbandoned();
    } catch (PosixException replaced) {
      return false;
    }
    // An error with a cause comes from the connection, such as a captive portal's certificate.
    return failure instanceof PosixException e
        ? e.getCause() != null || !PERMANENT.contains(e.errno())
        : failure instanceof IOException;
  }

  /**
   * Stores a whole file under a conflict name, next to the version that another client wrote. Only
   * its owner can read it, since a rejected change may have been meant to protect it.
   *
   * @return its path, or empty if the file must be rescued locally
   */
  Optional<String> storeConflictCopy(Requester caller, JournalHeader journal, RescuedFile file) {
    JournalEntry last = file.last();
    if (file.contents().isEmpty()) {
      return Optional.empty();
    }
    String name = Conflicts.name(ClusterPaths.name(last.getPath()), journal, last);
    Location.Builder directory = Location.newBuilder().setBase(last.getDirectory());
    try {
      CreateUnnamed.Builder create =
          CreateUnnamed.newBuilder().setDirectory(directory).setMode(0600);
      long inode =
          send(caller, Command.newBuilder().setCreateUnnamed(create)).getAttributes().getInode();
      write(caller, inode, file.contents().get());
      send(
          caller,
          Command.newBuilder()
              .setLink(Link.newBuilder().setInode(inode).setTo(directory.setPath(name))));
      return Optional.of(ClusterPaths.prefix(last.getPath()) + name);
    } catch (IOException e) {
      return Optional.empty();
    }
  }

  private void write(Requester caller, long inode, ByteString data) throws IOException {
    for (int at = 0; at < data.size(); at += CompoundPacker.WRITE_BYTES_MAX) {
      Compound.Step.Builder step = Compound.Step.newBuilder();
      step.getWriteBuilder()
          .setInode(inode)
          .setInlineOffset(at)
          .setInlineData(
              data.substring(at, Math.min(data.size(), at + CompoundPacker.WRITE_BYTES_MAX)));
      Compound.Builder write =
          packer.upload(List.of(new CompoundPacker.Item(caller, step.build())));
      Outcome outcome = send(caller, Command.newBuilder().setCompound(write));
      if (outcome.hasStepFault()) {
        throw PosixException.of(outcome.getStepFault());
      }
    }
  }
}
