package io.sandstore.s3;

import io.sandstore.client.WholeFiles;
import io.sandstore.client.WholeFiles.Described;
import java.io.IOException;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.PriorityQueue;

/**
 * What is in a bucket in the order of whole keys, from one of them on. Directories are read in
 * pages and only where that is asked for, so that it costs as much as is taken from it: names are
 * in the order of keys but for directories, whose keys have a slash behind the name.
 */
final class KeyStream {

  private static final int PAGE_MAX = 1000;

  /** Something whose keys are not lower than {@link #from}. */
  sealed interface Node {
    String from();
  }

  /** An object. */
  record Found(String from, Described file, String path) implements Node {}

  /**
   * A directory that was not looked into.
   *
   * @param from with which all its keys begin
   */
  record Below(String from, String path) implements Node {}

  /** What goes on behind a name in a directory, of those with one prefix. */
  private record Rest(String from, Below directory, String mark, String after) implements Node {}

  private final PriorityQueue<Node> nodes =
      new PriorityQueue<>(
          Comparator.comparing(Node::from, KeyNames.ORDER).thenComparingInt(KeyStream::rank));
  private final WholeFiles files;
  private final String start;
  private final int page;
  private final String[] xattrs;

  /**
   * @param bucket path of its directory
   * @param start the first key that may come
   * @param page how many are likely to be taken
   */
  KeyStream(WholeFiles files, String bucket, String start, int page, String... xattrs)
      throws IOException {
    this.files = files;
    this.start = start;
    this.page = Math.clamp(page, 2, PAGE_MAX);
    this.xattrs = xattrs;
    open(new Below("", bucket));
  }

  private static int rank(Node node) {
    return switch (node) {
      case Rest rest -> 0;
      case Found found -> found.file.name().startsWith(KeyNames.OBJECT) ? 2 : 1;
      case Below below -> 3;
    };
  }

  /** What comes next: an object, or a directory that may be opened or left out. */
  Optional<Node> next() throws IOException {
    while (true) {
      Node node = nodes.poll();
      switch (node) {
        case null -> {
          return Optional.empty();
        }
        case Rest rest -> read(rest);
        case Found found -> {
          return Optional.of(found);
        }
        case Below below -> {
          return Optional.of(below);
        }
      }
    }
  }

  /** Goes on with what is in a directory. */
  void open(Below directory) throws IOException {
    String prefix = directory.from;
    if (KeyNames.ORDER.compare(prefix, start) >= 0) {
      readFirst(directory);
    } else if (start.startsWith(prefix)) {
      seek(directory, start.substring(prefix.length()));
    }
  }

  /** As a rule all is in one page, whatever its names begin with. */
  private void readFirst(Below directory) throws IOException {
    WholeFiles.Page entries = files.list(directory.path, "", page, xattrs);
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
      files
          .find(directory.path + "/" + name, xattrs)
          .map(found -> new Described(name, found.stat(), found.xattrs()))
          .ifPresent(found -> add(directory, mark, found));
    }
  }

  private void read(Rest rest) throws IOException {
    WholeFiles.Page entries = files.list(rest.directory.path, rest.after, page, xattrs);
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
  private void add(Below directory, String mark, Described entry) {
    if (!markOf(entry.name()).equals(mark)) {
      return;
    }
    String key = directory.from + entry.name().substring(mark.length());
    String path = directory.path + "/" + entry.name();
    boolean isObject = mark.isEmpty() || mark.equals(KeyNames.OBJECT);
    if (entry.stat().isFile() && isObject) {
      if (KeyNames.ORDER.compare(key, start) >= 0) {
        nodes.add(new Found(key, entry, path));
      }
    } else if (entry.stat().isDirectory() && !mark.equals(KeyNames.OBJECT)) {
      nodes.add(new Below(mark.equals(KeyNames.CONTINUED) ? key : key + "/", path));
    }
  }
}
