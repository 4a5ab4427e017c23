package io.sandstore.chaos.mixed;

import static java.util.Objects.requireNonNull;

import com.google.protobuf.ByteString;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;

/** The reference model: entries by absolute path, and the access rules. Not thread-safe. */
final class Tree {

  /** The directory that all clients work in, which is also a bucket. */
  static final String ROOT = "/tree";

  static final int READ = 4;
  static final int WRITE = 2;
  static final int SEARCH = 1;

  private final NavigableMap<String, Entry> entries = new TreeMap<>();
  private long lastInode;

  static String parent(String path) {
    return path.substring(0, path.lastIndexOf('/'));
  }

  static boolean contains(String top, String path) {
    return path.equals(top) || path.startsWith(top + "/");
  }

  /** Returns a path and its ancestors without "/", nearest first. */
  static List<String> upFrom(String path) {
    return Stream.iterate(path, at -> !at.isEmpty(), Tree::parent).toList();
  }

  Tree copy() {
    Tree copy = new Tree();
    copy.entries.putAll(entries);
    copy.lastInode = lastInode;
    return copy;
  }

  boolean has(String path) {
    return entries.containsKey(path);
  }

  Entry get(String path) {
    return requireNonNull(entries.get(path), path);
  }

  /** Returns the paths at and below {@code top}, each directory before its entries. */
  List<String> paths(String top) {
    return paths(top, _ -> true);
  }

  List<String> paths(String top, Predicate<Entry> wanted) {
    return entries.keySet().stream()
        .filter(path -> contains(top, path) && wanted.test(get(path)))
        .toList();
  }

  List<String> files(String top) {
    return paths(top, entry -> !entry.directory());
  }

  /** Returns all names of a path's inode. */
  List<String> links(String path) {
    long inode = get(path).inode();
    return paths("", entry -> entry.inode() == inode);
  }

  boolean hasControlsBelow(String top) {
    return paths(top, entry -> Entry.CONTROLS.stream().anyMatch(entry::has)).stream()
        .anyMatch(path -> !path.equals(top));
  }

  /** Returns true if nothing keeps S3 from removing a directory with its last key. */
  boolean isPrunable(String path) {
    Entry entry = get(path);
    return entry.directory()
        && Entry.CONTROLS.stream().noneMatch(entry::has)
        && !entry.has(Entry.NOTE)
        && !entry.has(Entry.CACHE);
  }

  long newInode() {
    return --lastInode;
  }

  void put(String path, Entry entry) {
    entries.put(path, entry);
  }

  void create(String path, boolean directory, Actor owner) {
    put(
        path,
        new Entry(newInode(), directory, ByteString.EMPTY, Map.of())
            .with(Entry.MODE, directory ? "755" : "644")
            .with(Entry.UID, owner.uid)
            .with(Entry.GID, owner.uid));
  }

  /** Changes an inode under all its names. */
  void update(String path, UnaryOperator<Entry> change) {
    Entry changed = change.apply(get(path));
    links(path).forEach(name -> put(name, changed));
  }

  /** Sets an attribute of an inode, if that is in this tree. */
  void attach(long inode, String name, Object value) {
    paths("", entry -> entry.inode() == inode)
        .forEach(path -> put(path, get(path).with(name, value)));
  }

  void remove(String top) {
    entries.keySet().removeIf(path -> contains(top, path));
  }

  void rename(String from, String to) {
    graft(copy(), from, to, entry -> entry);
    remove(from);
  }

  /** Replaces a subtree with one of another tree. */
  void graft(Tree source, String from, String to, UnaryOperator<Entry> change) {
    remove(to);
    source
        .paths(from)
        .forEach(path -> put(to + path.substring(from.length()), change.apply(source.get(path))));
  }

  /** Copies a subtree to new inodes, with its hard links but without quotas and grants. */
  void duplicate(Tree source, String from, String to) {
    Map<Long, Long> inodes = new HashMap<>();
    graft(
        source,
        from,
        to,
        entry ->
            entry
                .withInode(inodes.computeIfAbsent(entry.inode(), _ -> newInode()))
                .with(Entry.CONTROLS, _ -> Entry.NONE));
  }

  /** Describes how an actual subtree departs from this one. */
  List<String> differences(Tree actual, String top) {
    List<String> found = new ArrayList<>();
    Map<Long, Long> inodes = new HashMap<>();
    for (String path : paths(top)) {
      if (!actual.has(path)) {
        found.add(path + " is missing");
        continue;
      }
      get(path).differences(actual.get(path)).forEach(text -> found.add(path + " " + text));
      long inode = actual.get(path).inode();
      if (inodes.computeIfAbsent(get(path).inode(), _ -> inode) != inode) {
        found.add(path + " is no longer one file with " + links(path));
      }
    }
    actual.paths(top).stream()
        .filter(path -> !has(path))
        .forEach(path -> found.add(path + " should not exist"));
    return found;
  }

  /** Returns true if modes and grants let an actor reach a path and use it as {@code mask} says. */
  boolean may(Actor actor, String path, int mask) {
    return actor == Actor.ADMIN
        || (upFrom(parent(path)).stream().allMatch(above -> modeAllows(actor, above, SEARCH))
            && modeAllows(actor, path, mask)
            && ((mask & WRITE) == 0 || grantsWrite(actor, path)));
  }

  /** Returns true if an actor may create or remove this name. */
  boolean mayName(Actor actor, String path) {
    return may(actor, parent(path), WRITE | SEARCH);
  }

  boolean mayReadAll(Actor actor, String top) {
    return paths(top).stream().allMatch(path -> may(actor, path, READ));
  }

  boolean owns(Actor actor, String path) {
    return actor == Actor.ADMIN
        || (may(actor, path, 0) && is(actor, path, Entry.UID) && grantsWrite(actor, path));
  }

  /** The nearest grant decides. A file with several names gets the widest of their grants. */
  boolean grantsWrite(Actor actor, String path) {
    return links(path).stream()
        .anyMatch(name -> !nearest(name, Entry.grant(actor)).equals("reader"));
  }

  /** Returns the value of an attribute at a path or at its nearest ancestor that has it. */
  String nearest(String path, String attribute) {
    return upFrom(path).stream()
        .filter(at -> has(at) && get(at).has(attribute))
        .map(at -> get(at).get(attribute))
        .findFirst()
        .orElse(Entry.NONE);
  }

  private boolean modeAllows(Actor actor, String path, int mask) {
    int shift = is(actor, path, Entry.UID) ? 6 : is(actor, path, Entry.GID) ? 3 : 0;
    return ((get(path).mode() >> shift) & mask) == mask;
  }

  private boolean is(Actor actor, String path, String id) {
    return get(path).get(id).equals(Integer.toString(actor.uid));
  }
}
