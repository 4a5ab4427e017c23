package io.sandstore.client.internal.merge;

import static java.util.Objects.requireNonNull;

import io.sandstore.client.FileStat;
import io.sandstore.client.internal.merge.MergeDrivers.Driver;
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
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Merges three versions of one file, none of which is a directory. Here {@link Remove} means that
 * the result has no file at the path, whether or not the source has one.
 */
final class FileMerge {
  /** Bounds the comparisons of lines for all files together. */
  static final long STEPS_MAX = 200_000_000;

  private static final int OWNER_EXECUTE = 0100;
  private static final int SET_IDS = 06000;
  private static final int NEW_FILE_MODE = 0644;

  private final LoadedContents contents;
  private final MergeDrivers drivers;
  private final WorkLimit limit = new WorkLimit(STEPS_MAX);

  FileMerge(LoadedContents contents, MergeDrivers drivers) {
    this.contents = contents;
    this.drivers = drivers;
  }

  /** Returns the files whose contents {@link #merge} needs. */
  static List<FileStat> inputs(PathVersions file) {
    FileStat base = file.base();
    FileStat ours = file.ours();
    FileStat theirs = file.theirs();
    if (!file.oursChanged() || !file.theirsChanged() || file.equal()) {
      return List.of();
    }
    List<FileStat> present =
        Stream.of(Optional.ofNullable(base), Optional.ofNullable(ours), Optional.ofNullable(theirs))
            .flatMap(Optional::stream)
            .toList();
    return present.size() > 1 ? present : List.of();
  }

  /** Returns true if a side has removed the file, or changed more than its timestamps. */
  static boolean differs(MergeSide side, PathVersions file, LoadedContents contents) {
    return differs(side, file, contents, ~0);
  }

  private static boolean differs(
      MergeSide side, PathVersions file, LoadedContents contents, int modeBits) {
    FileStat base = file.base();
    FileStat now = side.file(file);
    return side.changed(file)
        && (base == null
            || now == null
            || !contents.areEqual(base, now)
            || ((base.mode() ^ now.mode()) & modeBits) != 0
            || side.changedAttributes(file));
  }

  /** Of the mode, only the bit that git tracks is worth a conflict. */
  private boolean edited(MergeSide side, PathVersions file) {
    return differs(side, file, contents, OWNER_EXECUTE);
  }

  /**
   * @param file the versions to merge, some of which a rename may have brought from another path
   * @param here the versions at the path itself
   */
  Action merge(PathVersions file, PathVersions here) throws IOException {
    FileStat ours = file.ours();
    FileStat theirs = file.theirs();
    if (!file.oursChanged() || !file.theirsChanged()) {
      return take(file.oursChanged() ? ours : theirs, here);
    }
    if (ours == null || theirs == null) {
      MergeSide keeper = ours == null ? MergeSide.THEIRS : MergeSide.OURS;
      return keeper.file(file) != null && edited(keeper, file)
          ? conflict(keeper.label() + " changed it, and " + keeper.other().label() + " removed it")
          : new Remove();
    }
    if (ours.type() == theirs.type()) {
      return mergeSameType(file, ours, theirs, here);
    }
    if (edited(MergeSide.OURS, file) && edited(MergeSide.THEIRS, file)) {
      return conflict(bothSides(file) + ", and the file types differ");
    }
    return take(edited(MergeSide.OURS, file) ? ours : theirs, here);
  }

  private Action mergeSameType(PathVersions file, FileStat ours, FileStat theirs, PathVersions here)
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
      return take(theirs, here);
    }
    if (likeOurs && mode == ours.mode() && file.attributes() != Attributes.THEIRS) {
      return take(ours, here);
    }
    return bytes == null
        ? conflict(bothSides(file) + ", and the modes or extended attributes differ")
        : combined(file, ours, theirs, bytes);
  }

  private Action mergeLines(
      PathVersions file, @Nullable FileStat base, FileStat ours, FileStat theirs)
      throws IOException {
    String both = bothSides(file);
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
    List<byte[]> texts = List.of(baseBytes, ourBytes, theirBytes);
    Driver driver =
        texts.stream().anyMatch(Lines::isBinary) ? Driver.BINARY : drivers.of(file.path());
    if (driver == Driver.BINARY) {
      return conflict(both + ", and it is binary");
    }
    if (base == null && (ours.size() == 0 || theirs.size() == 0)) {
      return combined(file, ours, theirs, ours.size() == 0 ? theirBytes : ourBytes);
    }
    if (texts.stream().anyMatch(text -> Lines.count(text) > TextMerge.LINES_MAX)) {
      return conflict(both + ", and it has more than " + TextMerge.LINES_MAX + " lines");
    }
    try {
      TextMerge text = new TextMerge(baseBytes, theirBytes, ourBytes, limit);
      return text.hasConflicts() && driver != Driver.UNION
          ? new Conflict(
              base == null
                  ? both + ", with different contents"
                  : "both sides changed the same lines",
              Optional.of(text.result(true)))
          : combined(file, ours, theirs, text.result(false));
    } catch (WorkLimit.Exceeded _) {
      return conflict(both + ", and this merge has too many differences to compare");
    }
  }

  /** Returns the action that puts one of the versions, or none, at a path. */
  Action take(@Nullable FileStat chosen, PathVersions here) {
    if (chosen == null) {
      return new Remove();
    }
    if (chosen.equals(here.theirs())) {
      return new KeepTheirs();
    }
    return chosen.equals(here.ours())
        ? new TakeOurs()
        : new Write(Optional.of(chosen), chosen.mode(), requireNonNull(contents.get(chosen)));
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
