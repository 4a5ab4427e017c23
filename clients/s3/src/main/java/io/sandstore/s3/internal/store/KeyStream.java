package io.sandstore.s3.internal.store;

import io.sandstore.client.FileStat;
import io.sandstore.client.Snapshots;
import io.sandstore.client.WholeFiles;
import io.sandstore.client.WholeFiles.Described;
import io.sandstore.host.internal.IoTask;
import io.sandstore.rpc.PosixException;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.protocol.S3Exception;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.PriorityQueue;
import java.util.stream.Stream;

/**
 * What is in a bucket in the order of whole keys, from one of them on. Directories are read in
 * pages and only where that is asked for, so that it costs as much as is taken from it: names are
 * in the order of keys but for directories, whose keys have a slash behind the name.
 *
 * <p>A symbolic link to a file is an object. A link to a directory is never entered, so a recursive
 * copy or delete stays inside the bucket. A directory that is empty or has a folder marker is an
 * object whose key ends with a slash. Whatever disappears meanwhile is left out.
 */
public final class KeyStream {

  private static final int PAGE_MAX = 1000;
  private static final Errnos UNREACHABLE = Errnos.MISSING.or(Errno.ESTALE, Errno.ENAMETOOLONG);
  private static final Errnos DENIED = Errnos.of(Errno.EACCES);

  /** Something whose keys are not lower than {@link #from}. */
  sealed interface Node {
    String from();
  }

  /** An object. */
  public record Found(String from, Described file, String path) implements Node {}

  /**
   * A directory that was not looked into.
   *
   * @param from with which all its keys begin
   * @param marker the directory's own entry, if it has a folder marker
   */
  record Below(String from, String path, Optional<Described> marker) implements Node {}

  /** What goes on behind a name in a directory, of those with one prefix. */
  private record Rest(String from, Below directory, String mark, String after) implements Node {}

  private final PriorityQueue<Node> nodes =
      new PriorityQueue<>(
          Comparator.comparing(Node::from, KeyNames.ORDER).thenComparingInt(KeyStream::rank));
  private final ObjectStore store;
  private final Listing.Query query;
  private final boolean complete;
  private final int page;
  private final String[] xattrs;

  /**
   * @param query its start must begin with its prefix; keys beyond the prefix may still come
   * @param complete whether an unreadable directory is an error. Otherwise it is left out, unless
   *     the prefix leads into it
   * @param page how many are likely to be taken
   */
  KeyStream(
      ObjectStore store,
      String bucket,
      Listing.Query query,
      boolean complete,
      int page,
      String... xattrs)
      throws IOException {
    this.store = store;
    this.query = query;
    this.complete = complete;
    this.page = Math.clamp(page, 2, PAGE_MAX);
    this.xattrs =
        Stream.concat(Stream.of(xattrs), Stream.of(Attributes.FOLDER)).toArray(String[]::new);
    open(new Below("", store.path(bucket), Optional.empty()));
  }

  private static int rank(Node node) {
    return switch (node) {
      case Rest rest -> 0;
      case Found found when found.file.stat().isDirectory() -> 3;
      case Found found -> found.file.name().startsWith(KeyNames.OBJECT) ? 2 : 1;
      case Below below -> 4;
    };
  }

  /** What comes next: an object, or a directory that may be opened or left out. */
  Optional<Node> next() throws IOException {
    for (Node node; (node = nodes.poll()) != null; ) {
      if (node instanceof Rest rest) {
        within(rest.directory, () -> read(rest));
      } else if (node instanceof Found found && found.file.stat().isSymlink()) {
        Optional<Node> target = follow(found);
        if (target.isPresent()) {
          return target;
        }
      } else {
        return Optional.of(node);
      }
    }
    return Optional.empty();
  }

  /** A link whose target the caller cannot reach is listed, as an unreadable file is. */
  private Optional<Node> follow(Found link) throws IOException {
    try {
      return UNREACHABLE
          .find(() -> store.files().find(link.path, xattrs))
          .filter(target -> target.stat().isFile())
          .map(target -> new Found(link.from, target, link.path));
    } catch (PosixException e) {
      if (!DENIED.has(e)) {
        throw e;
      }
      return complete ? Optional.of(link) : Optional.empty();
    }
  }

  /**
   * Reads from a directory, unless it has disappeared.
   *
   * @throws PosixException EACCES if it is unreadable and the prefix leads into it
   * @throws S3Exception AccessDenied if it is unreadable and a complete listing includes it
   */
  private void within(Below directory, IoTask read) throws IOException {
    try {
      UNREACHABLE.tolerate(read);
    } catch (PosixException e) {
      if (!DENIED.has(e) || query.prefix().startsWith(directory.from)) {
        throw e;
      }
      if (complete && directory.from.startsWith(query.prefix())) {
        throw S3Error.ACCESS_DENIED.with(
            "cannot list %s: permission denied; use a prefix or a delimiter that excludes it"
                .formatted(directory.from));
      }
    }
  }

  /** Goes on with what is in a directory. */
  void open(Below directory) throws IOException {
    String start = query.start();
    if (KeyNames.ORDER.compare(directory.from, start) >= 0) {
      directory.marker.ifPresent(
          marker -> nodes.add(new Found(directory.from, marker, directory.path)));
      within(directory, () -> readFirst(directory));
    } else if (start.startsWith(directory.from)) {
      within(directory, () -> seek(directory, start.substring(directory.from.length())));
    }
  }

  /** As a rule all is in one page, whatever its names begin with. */
  private void readFirst(Below directory) throws IOException {
    WholeFiles.Page entries = store.files().list(directory.path, "", page, xattrs);
    if (entries.entries().isEmpty() && directory.from.endsWith("/") && directory.marker.isEmpty()) {
      store
          .directories()
          .findExplicit(directory.path, xattrs)
          .ifPresent(empty -> nodes.add(new Found(directory.from, empty, directory.path)));
    }
    for (Described entry : entries.entries()) {
      String mark = entries.more() ? "" : markOf(entry.name());
      add(directory, mark, entry);
    }
    if (entries.more()) {
      String last = entries.entries().getLast().name();
      nodes.add(new Rest(directory.from + last, directory, "", last));
      for (String mark : List.of(KeyNames.OBJECT, KeyNames.DIRECTORY, KeyNames.CONTINUED)) {
        nodes.add(new Rest(directory.from, directory, mark, beforeAll(mark)));
      }
    }
  }

  private static String markOf(String name) {
    return KeyNames.isMarked(name) ? name.substring(0, KeyNames.OBJECT.length()) : "";
  }

  /** A name before all with a prefix, which it is itself but for its end. */
  private static String beforeAll(String mark) {
    return mark.substring(0, mark.length() - 1);
  }

  /** Begins in the middle: with what has the first name, and those directories that it follows. */
  private void seek(Below directory, String from) throws IOException {
    int slash = from.indexOf('/');
    String first = slash < 0 ? from : from.substring(0, slash);
    for (int end = 0; end <= first.length(); end++) {
      if (end > 0 && end < first.length() && Character.isHighSurrogate(first.charAt(end - 1))) {
        continue;
      }
      String name = first.substring(0, end);
      // The keys of a directory are behind others that begin with its name and go on below '/'.
      if (end == first.length() || first.charAt(end) < '/') {
        look(directory, KeyNames.isMarked(name) ? KeyNames.DIRECTORY : "", name);
      }
      if (KeyNames.bytes(name) > KeyNames.CHUNK_BYTES_MAX - 4) {
        look(directory, KeyNames.CONTINUED, name);
      }
    }
    if (query.prefix().indexOf('/', directory.from.length()) >= 0) {
      return; // the prefix selects one subdirectory, so this one need not be readable
    }
    look(directory, KeyNames.OBJECT, first);
    nodes.add(new Rest(directory.from + first, directory, "", first));
    for (String mark : List.of(KeyNames.OBJECT, KeyNames.DIRECTORY, KeyNames.CONTINUED)) {
      nodes.add(new Rest(directory.from + first, directory, mark, mark + first));
    }
  }

  private void look(Below directory, String mark, String part) throws IOException {
    String name = mark + part;
    // What comes right after a key is that key and a NUL, which none has.
    boolean possible = !name.isEmpty() && name.indexOf('\0') < 0;
    if (possible && KeyNames.bytes(name) <= KeyNames.NAME_BYTES_MAX) {
      Optional<Described> found = store.files().findNoFollow(directory.path + "/" + name, xattrs);
      if (found.isPresent() && !isOmitted(directory, name, found.get().stat())) {
        add(directory, mark, new Described(name, found.get().stat(), found.get().xattrs()));
      }
    }
  }

  /** Snapshots are listed only if the prefix leads into them, and never because a marker does. */
  private boolean isOmitted(Below directory, String name, FileStat entry) throws IOException {
    return name.equals(Snapshots.DIRECTORY)
        && !(query.links() && query.prefix().startsWith(directory.from + name + "/"))
        && SnapshotKeys.isHidden(store.client(), directory.path, entry);
  }

  private void read(Rest rest) throws IOException {
    WholeFiles.Page entries = store.files().list(rest.directory.path, rest.after, page, xattrs);
    boolean over = !entries.more();
    String last = rest.after;
    for (Described entry : entries.entries()) {
      last = entry.name();
      if (!rest.mark.isEmpty() && !last.startsWith(rest.mark)) {
        if (KeyNames.ORDER.compare(last, rest.mark) > 0) {
          over = true;
          break;
        }
        continue;
      }
      add(rest.directory, rest.mark, entry);
    }
    if (!over) {
      String part = last.startsWith(rest.mark) ? last.substring(rest.mark.length()) : "";
      nodes.add(new Rest(rest.directory.from + part, rest.directory, rest.mark, last));
    }
  }

  /**
   * @param mark what the name is read by; without one, names that have one are others' to read
   */
  private void add(Below directory, String mark, Described entry) throws PosixException {
    if (!markOf(entry.name()).equals(mark)) {
      return;
    }
    String key = directory.from + entry.name().substring(mark.length());
    String path = directory.path + "/" + entry.name();
    boolean isObject = mark.isEmpty() || mark.equals(KeyNames.OBJECT);
    if ((entry.stat().isFile() || (query.links() && entry.stat().isSymlink())) && isObject) {
      boolean searchable = entry.stat().links() > 0; // otherwise only the type is known
      if (!searchable && complete && key.startsWith(query.prefix())) {
        throw new PosixException(Errno.EACCES, "cannot search " + directory.path);
      }
      if (searchable && KeyNames.ORDER.compare(key, query.start()) >= 0) {
        nodes.add(new Found(key, entry, path));
      }
    } else if (entry.stat().isDirectory() && !mark.equals(KeyNames.OBJECT)) {
      Below below =
          mark.equals(KeyNames.CONTINUED)
              ? new Below(key, path, Optional.empty())
              : new Below(key + "/", path, Optional.of(entry).filter(KeyDirectories::hasMarker));
      // A later name can have earlier keys: those of "a-" precede "a/".
      if (KeyNames.ORDER.compare(below.from, query.start()) >= 0
          || query.start().startsWith(below.from)) {
        nodes.add(below);
      }
    }
  }
}
