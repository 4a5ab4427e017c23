package io.sandstore.client.internal.merge;

import static io.sandstore.client.internal.metadata.MetadataClient.location;

import com.google.protobuf.ByteString;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Undo;
import io.sandstore.client.internal.transport.ClusterLevel;
import io.sandstore.client.internal.tree.AtomicFile;
import io.sandstore.client.internal.tree.Protection;
import io.sandstore.client.internal.tree.SteppedCopy;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.task.internal.OrderedTasks;
import io.sandstore.tree.internal.SnapshotPurposes;
import io.sandstore.wire.Command;
import io.sandstore.wire.Errno;
import io.sandstore.wire.MergeDirective;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.PromoteClone;
import io.sandstore.wire.SnapshotPurpose;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/** Sends one promotion, with whatever it needs first: staged files and a prepared copy. */
final class PromotionSender {

  /** The rest of the 256 KiB of a command is for its two paths and the branches. */
  static final int DIRECTIVE_BYTES_MAX = 200 << 10;

  /** The most that a directive takes in a command beyond its own size, with a staged file. */
  private static final int DIRECTIVE_OVERHEAD_BYTES = 16;

  /**
   * The changes that the promotion expects.
   *
   * @param large a directory lands with more entries than are listed
   */
  private record Listed(MergeRequest request, ChangeListing listing, boolean large) {}

  private final SandstoreClient client;
  private final PromoteClone.Builder op;
  private final long inode;
  private final Undo.Mode mode;
  private @Nullable Listed listed;
  private Set<String> skipped = Set.of();

  PromotionSender(
      SandstoreClient client, String workspace, String source, long inode, Undo.Mode mode) {
    this.client = client;
    this.inode = inode;
    this.mode = mode;
    this.op =
        PromoteClone.newBuilder().setWorkspace(location(workspace)).setSource(location(source));
  }

  /** Returns what a skipped path counts toward {@link #DIRECTIVE_BYTES_MAX}. */
  static int bytesToSkip(String path) {
    MergeDirective.Builder skip = MergeDirective.newBuilder().setAction(MergeDirective.Action.SKIP);
    return skip.setPath(path).build().getSerializedSize() + DIRECTIVE_OVERHEAD_BYTES;
  }

  PromotionSender force(boolean force) {
    op.setForce(force);
    return this;
  }

  PromotionSender merge() {
    op.setMerge(true);
    return this;
  }

  /** Makes the promotion fail unless the whole clone has this {@code Workspaces.version}. */
  PromotionSender ifTreeVersion(Optional<String> version) {
    version.map(ByteString::fromHex).ifPresent(op::setVersion);
    return this;
  }

  /** Makes the promotion fail unless the clone's changes are the listed ones. */
  PromotionSender ifChanges(MergeRequest request, ChangeListing listing) {
    listed = new Listed(request, listing, !listing.unlisted().isEmpty());
    return this;
  }

  /** Merges as a plan without conflicts says. */
  Landed send(PlannedMerge plan, Directives directives) throws IOException {
    int bytes =
        directives.all.stream()
            .mapToInt(each -> each.getSerializedSize() + DIRECTIVE_OVERHEAD_BYTES)
            .sum();
    if (bytes > DIRECTIVE_BYTES_MAX) {
      throw new PosixException(
          Errno.E2BIG,
          ("cannot merge %s: the %d paths that are ignored, or changed on both sides, take %d"
                  + " bytes, and at most %d are allowed; remove ignored files from it, or use --branch")
              .formatted(
                  plan.request.workspace(), directives.all.size(), bytes, DIRECTIVE_BYTES_MAX));
    }
    listed = new Listed(plan.request, plan.listing, plan.unlisted(false).isPresent());
    skipped = plan.result().unchecked();
    op.setMerge(true).addAllDirectives(directives.all);
    Map<String, AtomicFile.Content> contents = new HashMap<>();
    directives.contents.forEach(
        (path, data) -> contents.put(path, file -> file.write(ByteBuffer.wrap(data))));
    Optional<MergeScope.Delivery> delivery = plan.scope.delivery;
    if (delivery.isPresent()) {
      for (MergeScope.Step step : delivery.get().prepareMerge()) {
        op.addDirectives(step.directive());
        step.contents().ifPresent(data -> contents.put(step.directive().getPath(), data));
      }
    }
    Queue<SandFile> staged = new ConcurrentLinkedQueue<>();
    try {
      stage(contents, staged);
      if (op.getDirectivesCount() == 0) {
        return new Landed(send(), List.of(), Optional.empty(), plan.droppedAndNotes());
      }
      // Files of the clone that are ignored, or lose a conflict, would be gone with it.
      AtomicReference<Optional<String>> snapshot = new AtomicReference<>(Optional.empty());
      Protection protection = new Protection(client, mode);
      protection.aroundRemoval(plan.request.workspace(), _ -> snapshot.set(send()));
      return new Landed(
          Objects.requireNonNull(snapshot.get()),
          List.copyOf(plan.scope.branches),
          protection.undos().stream().findAny(),
          plan.droppedAndNotes());
    } finally {
      staged.forEach(PromotionSender::release);
    }
  }

  /** The files have no names, so the cluster deletes them even if this process is killed. */
  private void stage(Map<String, AtomicFile.Content> contents, Queue<SandFile> opened)
      throws IOException {
    OrderedTasks<Map.Entry<MergeDirective.Builder, Long>> window =
        OrderedTasks.ofQueries(
            client.parts().host(), file -> file.getKey().setStaged(file.getValue()));
    String directory = op.getSource().getPath();
    for (MergeDirective.Builder directive : op.getDirectivesBuilderList()) {
      AtomicFile.Content content = contents.get(directive.getPath());
      if (content != null) {
        window.add(
            () -> {
              SandFile file = client.createUnnamed(directory, AtomicFile.PRIVATE);
              opened.add(file);
              content.writeTo(file);
              file.fsync();
              return Map.entry(directive, file.inode());
            });
      }
    }
    window.finish();
  }

  private static void release(SandFile file) {
    try {
      file.close();
    } catch (IOException _) {
      // It has no name, and the outcome of the promotion is what counts.
    }
  }

  /** Returns the name of the source's snapshot. */
  Optional<String> send() throws IOException {
    ClusterLevel level = client.parts().level();
    boolean saves = mode == Undo.Mode.SNAPSHOT;
    op.setUndoable(saves && !op.getForce());
    if (level.includes(ClusterLevel.RELEASE_0_6)) {
      op.setWithoutSnapshot(!saves).setWorkspaceInode(inode);
    }
    if (listed != null) {
      op.setChangesDigest(listed.listing.digest(skipped, true));
    }
    Outcome outcome = listed != null && listed.large ? sendPrepared() : sendInOneOrSteps();
    return outcome.getValue() == 0
        ? Optional.empty()
        : Optional.of(
            SnapshotPurposes.prefix(SnapshotPurpose.BEFORE_PROMOTION) + outcome.getValue());
  }

  private Outcome sendInOneOrSteps() throws IOException {
    try {
      return sendSavingIfPossible(Errno.ENOSPC);
    } catch (PosixException e) {
      if (e.errno() != Errno.E2BIG) {
        throw e;
      }
      return sendPrepared();
    }
  }

  private Outcome sendPrepared() throws IOException {
    Listed expected = listed;
    ByteString digest = op.getChangesDigest();
    if (expected != null) {
      op.setChangesDigest(expected.listing.digest(skipped, false));
    }
    op.setPrepare(true);
    long root = sendOnce().getValue();
    op.setPrepared(root);
    return SteppedCopy.complete(
        client.parts().metadata(),
        root,
        () -> {
          // The command fails if the clone has changed since the copy began, so this is exact.
          if (expected != null
              && !expected.request.list(false).digest(skipped, true).equals(digest)) {
            throw new PosixException(
                Errno.ESTALE, "cannot promote: the clone has changed since it was compared");
          }
          return sendSavingIfPossible(Errno.ENOSPC, Errno.E2BIG);
        });
  }

  /** Below feature level 13, a promotion that only fits without its snapshot goes without. */
  private Outcome sendSavingIfPossible(Errno... noRoom) throws IOException {
    if (client.parts().level().includes(ClusterLevel.RELEASE_0_6)) {
      try {
        return sendOnce();
      } catch (PosixException e) {
        throw mode == Undo.Mode.SNAPSHOT ? Protection.withWaiver(e) : e;
      }
    }
    if (op.getUndoable()) {
      Optional<Outcome> outcome = Attempts.get(this::sendOnce, noRoom);
      if (outcome.isPresent()) {
        return outcome.get();
      }
      op.setUndoable(false);
    }
    return sendOnce();
  }

  private Outcome sendOnce() throws IOException {
    return client.parts().metadata().copyTree(Command.newBuilder().setPromoteClone(op));
  }
}
