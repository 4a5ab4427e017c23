package io.sandstore.client;

import io.sandstore.client.internal.metadata.FeedNames;
import io.sandstore.client.internal.metadata.MetadataClient;
import io.sandstore.host.Clock;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Change;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Location;
import io.sandstore.wire.LogPosition;
import io.sandstore.wire.Query;
import io.sandstore.wire.Watch;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * What changes in a directory, or anywhere below it, in the order in which it happened, without
 * gaps: over restarts of nodes, and from a position that was kept, also in another process. The
 * directory stays the same one wherever it is moved.
 *
 * <p>Nodes remember the latest 16,384 changes, of all files together, since they started. One who
 * comes too late for some of them is told so (ESTALE). Several writes to a file in a row may be one
 * change. While nothing happens a feed costs a request each second and a half. Not thread-safe.
 */
public final class ChangeFeed {

  private static final Pattern POSITION = Pattern.compile("(\\d{1,19})\\.(\\d{1,9})");
  private static final Duration ASK_LIMIT = Duration.ofMillis(1500);

  private static final int NAMING_ATTEMPTS_MAX = 3;

  private final Clock clock;
  private final MetadataClient metadata;
  private final long directory;
  private final boolean recursive;
  private final FeedNames names;
  private LogPosition after;

  /** From now on, or from a position. */
  ChangeFeed(
      Clock clock,
      MetadataClient metadata,
      long directory,
      boolean recursive,
      Optional<String> from)
      throws IOException {
    this.clock = clock;
    this.metadata = metadata;
    this.directory = directory;
    this.recursive = recursive;
    this.names = new FeedNames(metadata);
    this.after = from.isPresent() ? parse(from.get()) : now();
  }

  private static LogPosition parse(String text) throws PosixException {
    Matcher matcher = POSITION.matcher(text);
    if (!matcher.matches()) {
      throw new PosixException(Errno.EINVAL, "'" + text + "' is not a valid change feed position");
    }
    try {
      return LogPosition.newBuilder()
          .setIndex(Long.parseLong(matcher.group(1)))
          .setCommand(Integer.parseInt(matcher.group(2)))
          .build();
    } catch (NumberFormatException e) {
      throw new PosixException(Errno.EINVAL, "'" + text + "' is not a valid change feed position");
    }
  }

  private static String text(LogPosition position) {
    return position.getIndex() + "." + position.getCommand();
  }

  private LogPosition now() throws IOException {
    return ask(Watch.newBuilder()).getPosition();
  }

  /**
   * The next changes, 1,000 or somewhat more at most.
   *
   * @param wait how long to wait for the first; empty after that time
   * @throws PosixException ESTALE if changes were missed: look at everything anew; the feed goes on
   *     from now. ENOTDIR or ESTALE as well if the directory is gone: then {@link #isGone}
   */
  public List<FileChange> next(Duration wait) throws IOException {
    return poll(wait, false).stream().map(ChangeFeed::change).toList();
  }

  /**
   * Like {@link #next}, but also reports changes in directories that were removed since, and finds
   * names in directories of any size, by listing them if necessary. Nodes older than release 0.5.0
   * do neither.
   */
  public List<ScopedChange> nextComplete(Duration wait) throws IOException {
    return poll(wait, true).stream().map(ChangeFeed::scoped).toList();
  }

  private List<Change> poll(Duration wait, boolean complete) throws IOException {
    long end = clock.nanos() + wait.toNanos();
    while (true) {
      long leftMs = Math.max(0, (end - clock.nanos()) / 1_000_000);
      Answer answer;
      try {
        Watch.Builder watch =
            Watch.newBuilder()
                .setAfter(after)
                .setWaitMs((int) Math.min(leftMs, ASK_LIMIT.toMillis()));
        answer = complete ? askWithNames(watch) : ask(watch);
      } catch (PosixException e) {
        if (e.errno() == Errno.ESTALE && !isGone()) {
          after = now();
        }
        throw e;
      }
      after = answer.getPosition();
      if (answer.getChangesCount() > 0 || leftMs == 0) {
        return answer.getChangesList();
      }
    }
  }

  /** True if the directory was removed: nothing will change in it any more. */
  public boolean isGone() throws IOException {
    var lookup = io.sandstore.wire.Lookup.newBuilder().setInode(directory);
    return !Attempts.run(() -> metadata.lookup(lookup), Errno.ESTALE);
  }

  /** Behind the last change that was returned; another feed of the cluster goes on from there. */
  public String position() {
    return text(after);
  }

  /** If an entry goes before its name is found, the next answer has that name. */
  private Answer askWithNames(Watch.Builder watch) throws IOException {
    for (int attempt = 0; attempt < NAMING_ATTEMPTS_MAX; attempt++) {
      Optional<Answer> named = names.resolve(ask(watch.setComplete(true)));
      if (named.isPresent()) {
        return named.get();
      }
    }
    throw new PosixException(Errno.ESTALE, "cannot find the name of a changed file: rescan");
  }

  private Answer ask(Watch.Builder watch) throws IOException {
    Location root = Location.newBuilder().setBase(directory).build();
    return metadata.query(
        Query.newBuilder().setWatch(watch.setLocation(root).setRecursive(recursive)));
  }

  private static FileChange change(Change change) {
    String directory = change.getDirectory();
    String separator = directory.isEmpty() || change.getName().isEmpty() ? "" : "/";
    FileChange.Kind kind =
        switch (change.getKind()) {
          case ADDED -> FileChange.Kind.ADDED;
          case REMOVED -> FileChange.Kind.REMOVED;
          case CONTENT -> FileChange.Kind.CONTENT;
          case ATTRIBUTES, KIND_UNKNOWN, UNRECOGNIZED -> FileChange.Kind.ATTRIBUTES;
        };
    return new FileChange(
        kind,
        directory + separator + change.getName(),
        change.getInode(),
        change.getType(),
        text(change.getAt()));
  }

  private static ScopedChange scoped(Change change) {
    ScopedChange.Scope scope =
        switch (change.getScope()) {
          case TREE -> ScopedChange.Scope.TREE;
          case IMPLICIT -> ScopedChange.Scope.IMPLICIT;
          case MARKER_SET -> ScopedChange.Scope.MARKER_SET;
          case MARKER_REMOVED -> ScopedChange.Scope.MARKER_REMOVED;
          case ENTRY, UNRECOGNIZED -> ScopedChange.Scope.ENTRY;
        };
    FileChange plain = change(change);
    return new ScopedChange(
        plain.kind(), plain.path(), plain.inode(), plain.type(), plain.position(), scope);
  }
}
