package io.sandstore.client.internal.merge;

import static java.util.Objects.requireNonNull;

import io.sandstore.client.FileStat;
import io.sandstore.client.internal.merge.PathOutcome.Action;
import io.sandstore.client.internal.merge.PathOutcome.Conflict;
import io.sandstore.client.internal.merge.PathOutcome.KeepTheirs;
import io.sandstore.client.internal.merge.PathOutcome.Remove;
import io.sandstore.client.internal.merge.PathOutcome.TakeOurs;
import io.sandstore.client.internal.merge.PathOutcome.Write;
import io.sandstore.client.internal.merge.PathVersions.Attributes;
import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Merges three versions of one file, none of which is a directory. Here {@link Remove} means that
 * the result has no file at the path, whether or not the source has one.
 */
final class FileMerge {
  private static final int OWNER_EXECUTE = 0100;
  private static final int SET_IDS = 06000;
  private static final int NEW_FILE_MODE = 0644;

  private final LoadedContents contents;
  private final Set<String> whole;

  /**
   * @param whole the paths whose lines are not merged
   */
  FileMerge(LoadedContents contents, Set<String> whole) {
    this.contents = contents;
    this.whole = whole;
  }

  /** Returns the files whose contents {@link #merge} needs. */
  static List<FileStat> inputs(PathVersions file) {
    FileStat base = file.base();
    FileStat ours = file.ours();
    FileStat theirs = file.theirs();
    // Equal contents with different modes may need a new file with the bits of both.
    boolean alike = file.equal() && ours != null && theirs != null && ours.mode() == theirs.mode();
    if (!file.oursChanged() || !file.theirsChanged() || alike) {
      return List.of();
    }
    List<FileStat> present =
        Stream.of(Optional.ofNullable(base), Optional.ofNullable(ours), Optional.ofNullable(theirs))
            .flatMap(Optional::stream)
            .toList();
    return present.size() > 1 ? present : List.of();
  }

  /** Of the mode, only the executable bit is worth a conflict, and times never are. */
  private boolean edited(MergeSide side, PathVersions file) {
    FileStat base = file.base();
    FileStat now = side.file(file);
    return side.changed(file)
        && (base == null
            || now == null
            || !contents.areEqual(base, now)
            || ((base.mode() ^ now.mode()) & OWNER_EXECUTE) != 0
            || side.changedAttributes(file));
  }

  Action merge(PathVersions file) throws IOException {
    FileStat ours = file.ours();
    FileStat theirs = file.theirs();
    if (!file.oursChanged() || !file.theirsChanged()) {
      return take(file.oursChanged() ? MergeSide.OURS : MergeSide.THEIRS, file);
    }
    if (ours == null || theirs == null) {
      MergeSide keeper = ours == null ? MergeSide.THEIRS : MergeSide.OURS;
      return keeper.file(file) != null && edited(keeper, file)
          ? conflict(keeper.label() + " changed it, and " + keeper.other().label() + " removed it")
          : new Remove();
    }
    if (ours.type() == theirs.type()) {
      return mergeSameType(file, ours, theirs);
    }
    if (edited(MergeSide.OURS, file) && edited(MergeSide.THEIRS, file)) {
      return conflict(bothSides(file) + ", and the file types differ");
    }
    return take(edited(MergeSide.OURS, file) ? MergeSide.OURS : MergeSide.THEIRS, file);
  }

  private Action mergeSameType(PathVersions file, FileStat ours, FileStat theirs)
      throws IOException {
    FileStat base = baseOfType(file, ours);
    boolean equal = file.equal() || contents.areEqual(ours, theirs);
    boolean likeOurs = equal || (base != null && contents.areEqual(base, theirs));
    boolean likeTheirs = equal || (base != null && contents.areEqual(base, ours));
    byte[] bytes = contents.get(likeOurs ? ours : theirs);
    if (!likeOurs && !likeTheirs) {
      Action merged = mergeLines(file, base, ours, theirs);
      if (!(merged instanceof Write write)) {
        return merged;
      }
      bytes = write.bytes();
      likeOurs = Arrays.equals(bytes, contents.get(ours));
      likeTheirs = Arrays.equals(bytes, contents.get(theirs));
    }
    if (file.attributes() == Attributes.BOTH_DIFFERENTLY) {
      return conflict(bothSides(file) + ", and the owners or extended attributes differ");
    }
    if (base == null && ((ours.mode() ^ theirs.mode()) & OWNER_EXECUTE) != 0) {
      return conflict(bothSides(file) + ", and only one made it executable");
    }
    int mode = mode(base, ours, theirs);
    if (likeTheirs && mode == theirs.mode() && file.attributes() != Attributes.OURS) {
      return new KeepTheirs();
    }
    if (likeOurs && mode == ours.mode() && file.attributes() != Attributes.THEIRS) {
      return new TakeOurs();
    }
    return bytes == null
        ? conflict(bothSides(file) + ", and the modes or extended attributes differ")
        : combined(file, ours, theirs, bytes);
  }

  private Action mergeLines(
      PathVersions file, @Nullable FileStat base, FileStat ours, FileStat theirs)
      throws IOException {
    String both = bothSides(file);
    if (whole.contains(file.path())) {
      return conflict(both + ", and git ignores it");
    }
    if (!ours.isFile()) {
      return conflict(both + (ours.isSymlink() ? ", and the link targets differ" : ""));
    }
    for (FileStat each : base == null ? List.of(ours, theirs) : List.of(ours, theirs, base)) {
      if (contents.get(each) == null) {
        return conflict(both + ", and " + contents.whyMissing(each));
      }
    }
    byte[] baseBytes = base == null ? new byte[0] : requireNonNull(contents.get(base));
    byte[] ourBytes = requireNonNull(contents.get(ours));
    byte[] theirBytes = requireNonNull(contents.get(theirs));
    if (Stream.of(baseBytes, ourBytes, theirBytes).anyMatch(TextMerge::isBinary)) {
      return conflict(both + ", and it is binary");
    }
    if (base == null && (ours.size() == 0 || theirs.size() == 0)) {
      return combined(file, ours, theirs, ours.size() == 0 ? theirBytes : ourBytes);
    }
    TextMerge text = TextMerge.of(baseBytes, theirBytes, ourBytes);
    return text.hasConflicts()
        ? new Conflict(
            base == null ? both + ", with different contents" : "both sides changed the same lines",
            Optional.of(text.bytes()))
        : combined(file, ours, theirs, text.bytes());
  }

  /** Returns the action that leaves a path with one side's file, or with none if that has none. */
  static Action take(MergeSide side, PathVersions file) {
    if (side.file(file) == null) {
      return new Remove();
    }
    return side == MergeSide.OURS ? new TakeOurs() : new KeepTheirs();
  }

  /** Returns the action that writes a user's text, with the attributes of a clean merge. */
  static Write withContents(PathVersions file, byte[] bytes) {
    FileStat ours = file.ours();
    FileStat theirs = file.theirs();
    if (ours != null && ours.isFile() && theirs != null && theirs.isFile()) {
      return combined(file, ours, theirs, bytes);
    }
    Optional<FileStat> like =
        Optional.ofNullable(ours != null && ours.isFile() ? ours : theirs).filter(FileStat::isFile);
    return new Write(like, like.map(FileStat::mode).orElse(NEW_FILE_MODE) & ~SET_IDS, bytes);
  }

  /** Drops the setuid and setgid bits, as a write does: neither side has set them on this text. */
  private static Write combined(PathVersions file, FileStat ours, FileStat theirs, byte[] bytes) {
    return new Write(
        Optional.of(file.attributes() == Attributes.OURS ? ours : theirs),
        mode(baseOfType(file, ours), ours, theirs) & ~SET_IDS,
        bytes);
  }

  /** Each bit changes if either side has changed it. */
  private static int mode(@Nullable FileStat base, FileStat ours, FileStat theirs) {
    return base == null
        ? theirs.mode()
        : base.mode() ^ ((base.mode() ^ ours.mode()) | (base.mode() ^ theirs.mode()));
  }

  private static @Nullable FileStat baseOfType(PathVersions file, FileStat like) {
    FileStat base = file.base();
    return base != null && base.type() == like.type() ? base : null;
  }

  private static String bothSides(PathVersions file) {
    return file.base() == null ? "both sides added it" : "both sides changed it";
  }

  static Conflict conflict(String reason) {
    return new Conflict(reason, Optional.empty());
  }
}
