package io.sandstore.trees.copy;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.FileStat;
import java.time.Duration;
import java.util.List;
import java.util.OptionalInt;
import org.jspecify.annotations.Nullable;

/** The rules of a {@link Copier}. Set them before creating it. */
public final class CopyOptions {
  /** How a file is written. */
  public enum Way {
    /** The old file stays until the new one is complete. */
    REPLACE,
    /** The file keeps its inode, and an interruption leaves it partly written. */
    IN_PLACE,
    /** As REPLACE, but keeps equal files and leaves partial ones for the next copy. */
    RESUME,
    /** As RESUME, but compares by size and time, and requires equal file types. */
    SYNC,
    /** Existing files stay as they are. */
    KEEP_EXISTING
  }

  final Way way;
  int parallel = 8;
  boolean preserve;
  boolean followLinks;
  boolean checksum;
  boolean delete;
  boolean dryRun;
  OptionalInt fileMode = OptionalInt.empty();
  Excludes excludes = new Excludes(List.of());
  Duration outageLimit = Duration.ZERO;

  public CopyOptions(Way way) {
    this.way = way;
  }

  /** Sets how many large files are copied concurrently. */
  public CopyOptions parallel(int files) {
    parallel = files;
    return this;
  }

  /** Also copies owners, set-ID bits and access times, and applies no {@link ModeLimit}. */
  public CopyOptions preserve(boolean enabled) {
    preserve = enabled;
    return this;
  }

  /** Copies what the symbolic links of the source point to. */
  public CopyOptions followLinks(boolean enabled) {
    followLinks = enabled;
    return this;
  }

  /** Makes a sync compare files of equal size by content. */
  public CopyOptions checksum(boolean enabled) {
    checksum = enabled;
    return this;
  }

  /** Makes a sync delete what only the target has. */
  public CopyOptions delete(boolean enabled) {
    delete = enabled;
    return this;
  }

  /** Declares that the plan will not be run, so that planning writes nothing to the target. */
  public CopyOptions dryRun(boolean enabled) {
    dryRun = enabled;
    return this;
  }

  /**
   * Gives new files in a cluster this mode, however private their sources are, and leaves the
   * attributes of existing directories alone. It applies to later plans.
   */
  public CopyOptions contentsOnly(int mode) {
    fileMode = OptionalInt.of(mode);
    return this;
  }

  /** See {@link Excludes}. */
  public CopyOptions exclude(List<String> patterns) {
    excludes = new Excludes(patterns);
    return this;
  }

  /** Sets how long to wait for a cluster that has stopped responding. */
  public CopyOptions outageLimit(Duration limit) {
    outageLimit = limit;
    return this;
  }

  boolean syncs() {
    return way == Way.SYNC;
  }

  boolean resumes() {
    return way == Way.RESUME || syncs();
  }

  /** Returns the mode of a copy, given the listed attributes of both sides. */
  int mode(CopyStep step) {
    return mode(step, step.stat(), step.old());
  }

  int mode(CopyStep step, FileStat source, @Nullable FileStat old) {
    if (fileMode.isPresent() && source.isFile()) {
      return fileMode.getAsInt();
    }
    return preserve ? source.mode() & 07777 : step.limit().mode(source, old);
  }

  AttributeChange attributes(FileStat source, int mode) {
    AttributeChange change = AttributeChange.NONE.withMtime(source.mtime());
    if (preserve) {
      change = change.withAtime(source.atime()).withOwner(source.uid(), source.gid());
    }
    return source.isSymlink() ? change : change.withMode(mode);
  }

  AttributeChange attributes(CopyStep step) {
    return attributes(step.stat(), mode(step));
  }

  boolean sameAttributes(CopyStep step, FileStat copy) {
    FileStat source = step.stat();
    return source.mtimeMs() == copy.mtimeMs()
        && ((mode(step, source, copy) ^ copy.mode()) & (preserve ? 07777 : 01777)) == 0
        && (!preserve || (source.uid() == copy.uid() && source.gid() == copy.gid()));
  }
}
