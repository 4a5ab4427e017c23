package io.sandstore.workspaces.git;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;

import io.sandstore.client.FileStat;
import io.sandstore.client.internal.merge.ChangeListing;
import io.sandstore.client.internal.merge.PathOutcome;
import io.sandstore.client.internal.merge.PathOutcome.Action;
import io.sandstore.text.internal.Text;
import io.sandstore.wire.CloneChange;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.stream.Stream;

/** Turns git's result for one repository into the actions of an atomic merge. Not thread-safe. */
final class MergedFiles {

  /** Bounds the contents that a merge holds in memory, because neither side has them. */
  private static final long WRITTEN_BYTES_MAX = 256 << 20;

  /** A smaller file is written again to keep the permissions that it has in the source. */
  private static final long REWRITTEN_BYTES_MAX = 8 << 20;

  private final ChangeListing listing;
  private final TreeSwitch change;
  private final WorkingFiles workspace;
  private long written;

  /**
   * @param change with its contents checked out
   * @param workspace the files that the workspace has changed
   */
  MergedFiles(ChangeListing listing, TreeSwitch change, WorkingFiles workspace) {
    this.listing = listing;
    this.change = change;
    this.workspace = workspace;
  }

  static Action conflict(String reason) {
    return new PathOutcome.Conflict(reason, Optional.empty());
  }

  /** Returns the action for a conflict, with the text that git has marked, if it has. */
  Action conflict(String path, CommitMerge.Conflict conflict) throws IOException {
    Path file = change.contents.get(path);
    Optional<byte[]> contents =
        file != null && fits(file) ? Optional.of(Files.readAllBytes(file)) : Optional.empty();
    return new PathOutcome.Conflict(conflict.reason(), contents);
  }

  /**
   * Returns the action for a changed path that is no submodule afterwards.
   *
   * @param path in the repository
   * @param listed the versions of that path
   */
  Action action(String path, CloneChange listed) throws IOException {
    Optional<GitEntry> after = requireNonNull(change.changes.get(path)).after();
    if (change.done.contains(path)) {
      return new PathOutcome.KeepTheirs();
    } else if (after.isEmpty()) {
      return new PathOutcome.Remove();
    } else if (ChangeListing.isDirectory(listed.getTheirs())
        && (!listed.getLanding() || ChangeListing.isDirectory(listed.getOurs()))) {
      return conflict("the source has a directory here: move or remove it");
    }
    Path contents = requireNonNull(change.contents.get(path));
    return after.get().isLink()
        ? link(listed, Files.readAllBytes(contents))
        : file(path, listed, after.get(), contents);
  }

  /** The cluster creates a link only as a copy of one that either side has. */
  private Action link(CloneChange listed, byte[] bytes) {
    String target = new String(bytes, UTF_8);
    if (listed.getOurs().getTarget().equals(target)) {
      return new PathOutcome.TakeOurs();
    }
    return listing.all().stream()
        .flatMap(each -> Stream.of(each.getOurs(), each.getTheirs()))
        .filter(file -> file.hasAttributes() && file.getTarget().equals(target))
        .map(file -> requireNonNull(ChangeListing.stat(file)))
        .findFirst()
        .<Action>map(link -> new PathOutcome.Write(Optional.of(link), link.mode(), bytes))
        .orElseGet(() -> conflict("the workspace's commits have a link here that its files lack"));
  }

  private Action file(String path, CloneChange listed, GitEntry entry, Path contents)
      throws IOException {
    Optional<FileStat> ours = regular(listed.getOurs());
    Optional<FileStat> like = regular(listed.getTheirs()).or(() -> ours);
    boolean executable = entry.mode().equals(GitEntry.EXECUTABLE);
    int mode = like.map(FileStat::mode).orElse(0644) & 0777;
    if (executable != ((mode & 0100) != 0)) {
      mode = executable ? mode | (mode & 0444) >> 2 : mode & 0666;
    }
    if (ours.isPresent()
        && (ours.get().mode() == mode
            || (ours.get().size() > REWRITTEN_BYTES_MAX
                && ((ours.get().mode() ^ mode) & 07100) == 0))
        && workspace.hasContents(path, contents)) {
      return new PathOutcome.TakeOurs();
    }
    return fits(contents)
        ? new PathOutcome.Write(like, mode, Files.readAllBytes(contents))
        : conflict(
            "a merge writes at most %s that neither side has: use --branch, and merge in a mount"
                .formatted(Text.bytes(WRITTEN_BYTES_MAX)));
  }

  private static Optional<FileStat> regular(CloneChange.File file) {
    return Optional.ofNullable(ChangeListing.stat(file)).filter(FileStat::isFile);
  }

  private boolean fits(Path contents) throws IOException {
    long size = Files.size(contents);
    boolean fits = written + size <= WRITTEN_BYTES_MAX;
    written += fits ? size : 0;
    return fits;
  }
}
