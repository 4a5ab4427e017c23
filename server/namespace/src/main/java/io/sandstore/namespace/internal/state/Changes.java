package io.sandstore.namespace.internal.state;

import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.wire.Change;
import io.sandstore.wire.FileType;
import java.util.Arrays;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The latest changes of the namespace, for those who watch it. Not part of the replicated state: a
 * member remembers what it applied itself since it started, {@link #KEPT_MAX} changes at most.
 * Positions are the log's, so that a watcher goes on at another member where it was.
 */
public final class Changes {

  /** About 2 MB. A watcher that falls farther behind must look at everything anew. */
  static final int KEPT_MAX = 16_384;

  /** The extended attribute in which the S3 gateway stores a directory's folder marker. */
  public static final String MARKER = "user.s3.folder";

  /** A place in the log: an entry, and a command in it, counted from 1. */
  public record Position(long index, int command) implements Comparable<Position> {
    @Override
    public int compareTo(Position other) {
      int byIndex = Long.compare(index, other.index);
      return byIndex != 0 ? byIndex : Integer.compare(command, other.command);
    }
  }

  /**
   * What changed.
   *
   * @param directory in which a name was added or removed; else 0
   * @param name of what was added or removed; else empty
   * @param removed the last state of a directory that was removed, for its permissions
   */
  public record Event(
      Position at,
      Change.Kind kind,
      long directory,
      String name,
      long inode,
      FileType type,
      Change.Scope scope,
      @Nullable Inode removed) {

    private boolean repeats(Event other) {
      return kind == Change.Kind.CONTENT && other.kind == kind && other.inode == inode;
    }
  }

  // A ring: those from `first` on, to `end`, not included, each at its number modulo the size.
  private final Event[] kept = new Event[KEPT_MAX];
  private long first;
  private long end;

  /** All that came after it is kept. */
  private Position since = new Position(0, 0);

  private Position now = since;
  private boolean begun;
  private volatile CompletableFuture<Boolean> next = new CompletableFuture<>();

  /** From here on nothing is known of what was before. */
  public void forget() {
    Arrays.fill(kept, null);
    first = end;
    begun = false;
  }

  /** A command is about to be applied. */
  public void at(long index, int command) {
    now = new Position(index, command);
    if (!begun) {
      begun = true;
      since = new Position(index, 0);
    }
  }

  public void added(Keys.Dentry name, Inode inode) {
    added(name, inode, Change.Scope.ENTRY);
  }

  /** Records a new name. The scope applies only to a directory. */
  public void added(Keys.Dentry name, Inode inode, Change.Scope scope) {
    keep(Change.Kind.ADDED, name.parent(), name.name(), inode, scope);
  }

  /** Records the removal of a name. The scope applies only to a directory. */
  public void removed(Keys.Dentry name, Inode inode, Change.Scope scope) {
    keep(Change.Kind.REMOVED, name.parent(), name.name(), inode, scope);
  }

  public void content(Inode inode) {
    keep(Change.Kind.CONTENT, 0, "", inode, Change.Scope.ENTRY);
  }

  public void attributes(Inode inode) {
    keep(Change.Kind.ATTRIBUTES, 0, "", inode, Change.Scope.ENTRY);
  }

  /** Records that an extended attribute was set or removed. */
  public void xattr(Inode inode, String name, boolean removed) {
    Change.Scope marker = removed ? Change.Scope.MARKER_REMOVED : Change.Scope.MARKER_SET;
    keep(Change.Kind.ATTRIBUTES, 0, "", inode, name.equals(MARKER) ? marker : Change.Scope.ENTRY);
  }

  private void keep(
      Change.Kind kind, long directory, String name, Inode inode, Change.Scope scope) {
    Event event =
        new Event(
            now,
            kind,
            directory,
            name,
            inode.id(),
            inode.type(),
            inode.isDirectory() ? scope : Change.Scope.ENTRY,
            inode.isDirectory() && kind == Change.Kind.REMOVED ? inode : null);
    if (first < end && event.repeats(number(end - 1))) {
      end--; // a file that is being written says so once
    } else if (end - first == KEPT_MAX) {
      since = number(first++).at;
    }
    kept[(int) (end++ % KEPT_MAX)] = event;
  }

  private Event number(long number) {
    return kept[(int) (number % KEPT_MAX)];
  }

  /** A batch was applied. */
  public void tell() {
    if (first < end && number(end - 1).at.index() == now.index()) {
      CompletableFuture<Boolean> told = next;
      next = new CompletableFuture<>();
      told.complete(true);
    }
  }

  /** Completed when something has changed after this call. */
  public CompletableFuture<Boolean> next() {
    return next;
  }

  /** The latest command that was applied. */
  public Position now() {
    return now;
  }

  /** False until something was applied: there is no position to go on from. */
  public boolean hasBegun() {
    return begun;
  }

  /** True if all that came after a position is kept. */
  public boolean knowsAllAfter(Position position) {
    return begun && position.compareTo(since) >= 0 && position.compareTo(now) <= 0;
  }

  /**
   * Goes through what came after a position, in order.
   *
   * @param takes false ends it, before the event
   */
  public void forEachAfter(Position position, Predicate<Event> takes) {
    long low = first;
    for (long high = end; low < high; ) {
      long middle = (low + high) / 2;
      if (number(middle).at.compareTo(position) > 0) {
        high = middle;
      } else {
        low = middle + 1;
      }
    }
    while (low < end && takes.test(number(low))) {
      low++;
    }
  }
}
