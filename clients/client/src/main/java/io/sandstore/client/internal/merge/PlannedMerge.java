package io.sandstore.client.internal.merge;

import static io.sandstore.client.internal.merge.ChangeListing.isDirectory;

import com.google.protobuf.ByteString;
import io.sandstore.client.MergeOptions;
import io.sandstore.client.MergePlan;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.merge.PathOutcome.Conflict;
import io.sandstore.client.internal.merge.PathOutcome.KeepTheirs;
import io.sandstore.client.internal.merge.PathOutcome.Write;
import io.sandstore.rpc.PosixException;
import io.sandstore.tree.internal.ChangeDigest;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.wire.CloneChange;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;

/** Computes what merging a workspace does to its source (decision 111). Changes nothing. */
final class PlannedMerge {

  /** All that determines a plan, apart from the two trees. */
  record Request(
      SandstoreClient client,
      String workspace,
      String source,
      MergeOptions options,
      ChangeListing.Limits limits) {

    ChangeListing list(boolean sourceChanges) throws IOException {
      return ChangeListing.read(client, workspace, source, sourceChanges, limits);
    }
  }

  final Request request;
  final ChangeListing listing;
  final ClusterContents contents;
  final CommitTransfer transfer;

  /** Covers everything that a merge lands, without the resolutions. */
  final String version;

  /** Also covers the workspace's changes that a merge leaves out, but a plain promotion lands. */
  final String versionOfAll;

  private final MergeScope scope;
  private final List<PathVersions> paths;
  private MergeResult result;

  /** Plans without the resolutions, which may be for another version. */
  PlannedMerge(Request request) throws IOException {
    SandstoreClient client = request.client;
    this.request = request;
    this.listing = request.list(true);
    this.contents = new ClusterContents(client, request.source, listing);
    this.scope =
        MergeScope.of(
            client, request.workspace, request.source, listing, request.options.landIgnored());
    this.paths = scope.merged.stream().map(ChangeListing::versions).toList();
    this.result = merge(MergeOptions.DEFAULT);
    this.transfer =
        CommitTransfer.plan(
            client,
            request.source,
            request.workspace,
            ClusterPaths.name(request.workspace.replaceFirst("/+$", "")),
            scope.repositories.values().stream()
                .flatMap(List::stream)
                .map(ChangeListing::versions)
                .toList(),
            contents);
    this.version = version(_ -> false);
    this.versionOfAll =
        version(
            change -> change.getOursChanged() && !result.outcomes.containsKey(change.getPath()));
  }

  /** Applies the request's resolutions. */
  PlannedMerge resolve() throws IOException {
    if (!request.options.resolutions().isEmpty()) {
      result = merge(request.options);
    }
    return this;
  }

  private MergeResult merge(MergeOptions options) throws IOException {
    List<PathOutcome> outcomes = ThreeWayMerge.merge(paths, contents, options.resolutions());
    return new MergeResult(listing, scope, outcomes, request.options.landIgnored());
  }

  MergeResult result() {
    return result;
  }

  List<String> notes() {
    List<String> notes = new ArrayList<>(transfer.notes());
    notes.addAll(result.notes);
    listing.unlisted().stream()
        .sorted()
        .forEach(path -> notes.add(tooLarge(path) + ", which are not counted"));
    if (!listing.hasSourceChanges()) {
      notes.add(
          "the source has changed more than %d paths, so its renames are not followed"
              .formatted(request.limits.sourcePaths()));
    }
    return notes;
  }

  /**
   * Rejects a plan whose version cannot cover everything that lands (E2BIG).
   *
   * @param ofAll for {@link #versionOfAll}
   */
  void requireListed(boolean ofAll) throws PosixException {
    Optional<String> unlisted = unlisted(ofAll);
    if (unlisted.isPresent()) {
      throw new PosixException(
          Errno.E2BIG,
          "cannot review %s: %s; remove it, or use 'sandstore promote --merge' without a version"
              .formatted(request.workspace, tooLarge(unlisted.get())));
    }
  }

  /** Returns a directory that lands with more entries than are listed. */
  Optional<String> unlisted(boolean ofAll) {
    return listing.unlisted().stream()
        .sorted()
        .filter(path -> ofAll || !result.keeps(path))
        .findFirst();
  }

  private String tooLarge(String directory) {
    return "the new directory %s has more than %d entries"
        .formatted(directory, request.limits.newDirectory());
  }

  private String version(Predicate<CloneChange> additional) {
    ChangeDigest digest = new ChangeDigest();
    for (PathOutcome outcome : result.outcomes.values()) {
      CloneChange change = listing.get(outcome.path());
      if (isPlainNewDirectory(change, outcome)) {
        digest.add(change.getPath(), change.getOurs().getIdentity(), ByteString.EMPTY).add("");
      } else if (change.getOursChanged()
          || !(outcome.action() instanceof KeepTheirs)
          || (change.getLanding() && isBelowConflict(change))) {
        digest
            .add(change.getPath(), change.getOurs().getIdentity(), change.getTheirs().getIdentity())
            .add(outcome.action().getClass().getSimpleName());
        if (outcome.action() instanceof Write write) {
          digest.add(write.mode()).add(ByteString.copyFrom(write.bytes()));
        } else if (outcome.action() instanceof Conflict conflict) {
          digest.add(conflict.reason());
        }
      }
    }
    for (MergePlan.Branch branch : transfer.branches()) {
      digest.add(branch.repository()).add(branch.name()).add(branch.commit());
    }
    listing.all().stream()
        .filter(additional)
        .forEach(change -> digest.add(change.getPath()).add(change.getOurs().getIdentity()));
    return HexFormat.of().formatHex(digest.finish().toByteArray());
  }

  /**
   * Returns true for a new directory that lands only for the sake of its entries. It makes no
   * difference whether another workspace has added it first.
   */
  private boolean isPlainNewDirectory(CloneChange change, PathOutcome outcome) {
    boolean shared = isDirectory(change.getTheirs()) && outcome.action() instanceof KeepTheirs;
    boolean added = !change.hasTheirs() && !(outcome.action() instanceof Conflict);
    return !change.hasBase()
        && isDirectory(change.getOurs())
        && (shared || added)
        && (!result.below(change.getPath()).isEmpty() || hasSkippedBelow(change));
  }

  /** A resolution may remove what the source has added there. */
  private boolean isBelowConflict(CloneChange change) {
    return ClusterPaths.ancestors(change.getPath()).stream()
        .map(result.outcomes::get)
        .anyMatch(outcome -> outcome != null && outcome.action() instanceof Conflict);
  }

  private boolean hasSkippedBelow(CloneChange directory) {
    String next = result.skipped.ceiling(directory.getPath() + "/");
    return next != null && next.startsWith(directory.getPath() + "/");
  }
}
