package io.sandstore.client.internal.merge;

import static io.sandstore.client.internal.merge.ChangeListing.isDirectory;

import com.google.protobuf.ByteString;
import io.sandstore.client.MergePlan;
import io.sandstore.client.Resolution;
import io.sandstore.client.Snapshots;
import io.sandstore.rpc.PosixException;
import io.sandstore.tree.internal.ChangeDigest;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.wire.CloneChange;
import io.sandstore.wire.Errno;
import java.io.Closeable;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Computes what merging a workspace does to its source (decision 111). Changes nothing. */
final class PlannedMerge implements Closeable {

  /** Each lost race means that another merge has landed, or that the workspace is in use. */
  static final int ATTEMPTS_MAX = 32;

  final MergeRequest request;
  final Repositories repositories;
  final ChangeListing listing;
  final MergeScope scope;
  final ClusterContents contents;

  /** Covers everything that a merge lands, without the resolutions. */
  final String version;

  /** Covers all changes of the workspace, which a plain promotion lands. */
  final String versionOfAll;

  private MergeResult result;
  private volatile boolean closed;

  /** Plans without the resolutions of the merge by path, which may be for another version. */
  static PlannedMerge of(MergeRequest request, Repositories repositories) throws IOException {
    for (int attempt = 1; ; attempt++) {
      MergeScope scope = new MergeScope(request.list(repositories.equals(Repositories.UNMERGED)));
      try {
        repositories.decide(request, scope);
        scope.requireNoneHidden();
        return new PlannedMerge(request, repositories, scope);
      } catch (IOException | RuntimeException e) {
        scope.close();
        boolean outdated = e instanceof PosixException cause && cause.errno() == Errno.ESTALE;
        if (!outdated || attempt == ATTEMPTS_MAX) {
          throw e;
        }
      }
    }
  }

  private PlannedMerge(MergeRequest request, Repositories repositories, MergeScope scope)
      throws IOException {
    this.request = request;
    this.repositories = repositories;
    this.scope = scope;
    this.listing = scope.listing();
    this.contents = new ClusterContents(request.client(), listing);
    this.result = merge(Map.of());
    this.version = version(false);
    this.versionOfAll = version(true);
  }

  /** Applies the request's resolutions. */
  PlannedMerge resolve() throws IOException {
    Map<String, Resolution> resolutions = new HashMap<>(request.options().resolutions());
    resolutions.keySet().removeAll(scope.usedResolutions);
    if (!resolutions.isEmpty()) {
      result = merge(resolutions);
    }
    return this;
  }

  private MergeResult merge(Map<String, Resolution> resolutions) throws IOException {
    return new MergeResult(scope, ThreeWayMerge.merge(scope, contents, resolutions));
  }

  MergeResult result() {
    return result;
  }

  List<String> notes() {
    List<String> notes = new ArrayList<>(scope.notes);
    if (!result.keeps(Snapshots.DIRECTORY)) {
      notes.add("a file named .snapshots lands, so no snapshot can undo this merge or later ones");
    }
    listing.unlisted().stream()
        .sorted()
        .forEach(path -> notes.add(tooLarge(path) + ", which are not counted"));
    return notes;
  }

  /** Returns what to tell a user who has merged without a review. */
  List<String> droppedAndNotes() {
    List<String> lines = notes();
    for (MergePlan.Ignored files : scope.ignored) {
      String directory = files.path().isEmpty() ? "." : files.path();
      if (!files.lands()) {
        lines.add(
            "%d changed file(s) in %s/ do not land (%s)"
                .formatted(files.files(), directory, files.reason()));
      }
    }
    return lines;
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
              .formatted(request.workspace(), tooLarge(unlisted.get())));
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
        .formatted(directory, request.limits().newDirectory());
  }

  /** The versions of the files determine what lands, together with what git has added. */
  private String version(boolean ofAll) {
    ChangeDigest digest = new ChangeDigest();
    for (CloneChange change : listing.landing()) {
      String path = change.getPath();
      if ((ofAll || !scope.isSkipped(path))
          && (change.getOursChanged() || replacesDirectory(path))) {
        boolean decidedByGit =
            ofAll ? Repositories.gitDirectory(path).isPresent() : scope.decided.containsKey(path);
        digest.add(
            path,
            change.getOurs().getIdentity(),
            decidedByGit || isPlainNewDirectory(change)
                ? ByteString.EMPTY
                : change.getTheirs().getIdentity());
      }
    }
    if (!ofAll) {
      scope.versionParts.forEach(digest::add);
    }
    return HexFormat.of().formatHex(digest.finish().toByteArray());
  }

  /** It makes no difference whether another workspace has added such a directory first. */
  private static boolean isPlainNewDirectory(CloneChange change) {
    return !change.hasBase()
        && isDirectory(change.getOurs())
        && (!change.hasTheirs() || isDirectory(change.getTheirs()));
  }

  /**
   * If the workspace has a file above a path, a resolution may remove what the source has there.
   */
  private boolean replacesDirectory(String path) {
    return ClusterPaths.ancestors(path).stream()
        .map(listing::get)
        .anyMatch(above -> above.hasOurs() && !isDirectory(above.getOurs()));
  }

  /** Returns this plan if it can still land, or else a new one. */
  PlannedMerge open() throws IOException {
    return closed && scope.delivery.isPresent() ? of(request, repositories) : this;
  }

  /** Releases what landing the plan needs. A view of it stays valid. */
  @Override
  public void close() throws IOException {
    closed = true;
    scope.close();
  }
}
