package io.sandstore.s3.internal.store;

import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;

/** The reference model of a bucket: its keys, and the tree that a mount shows for them. */
final class BucketModel {

  /** The contents by key. A key with a final slash is a marker file of an earlier release. */
  final Map<String, String> objects = new TreeMap<>();

  final Set<String> directories = new TreeSet<>();
  final Set<String> marked = new HashSet<>();
  final Set<String> withSettings = new HashSet<>();
  final Set<String> escaped = new HashSet<>();

  static String parent(String path) {
    return path.substring(0, Math.max(0, path.lastIndexOf('/')));
  }

  boolean isEmpty(String directory) {
    return Stream.concat(objects.keySet().stream(), directories.stream())
        .noneMatch(path -> parent(path).equals(directory));
  }

  /** Returns true if a mount can create something at a path. */
  boolean isFree(String path) {
    return (parent(path).isEmpty() || directories.contains(parent(path)))
        && !directories.contains(path)
        && !objects.containsKey(path);
  }

  String fileOf(String key) {
    int name = key.lastIndexOf('/') + 1;
    return escaped.contains(key) || key.endsWith("/")
        ? key.substring(0, name) + ".s3o-" + key.substring(name)
        : key;
  }

  void put(String key, String contents) {
    for (String above = parent(key); !above.isEmpty(); above = parent(above)) {
      directories.add(above);
      if (objects.containsKey(above)) {
        escaped.add(above);
      }
    }
    escaped.remove(key);
    if (key.endsWith("/")) {
      objects.remove(key);
      marked.add(parent(key));
      return;
    }
    objects.put(key, contents);
    if (directories.contains(key)) {
      escaped.add(key);
    }
  }

  void delete(String key) {
    if (!keys().contains(key)) {
      // The request also tidies the names that a renamed directory has left.
      String gone = key.endsWith("/") ? parent(key) : "";
      for (; !gone.isEmpty() && !directories.contains(gone); gone = parent(gone)) {
        escaped.remove(gone);
      }
      return;
    }
    String directory = parent(key);
    unlink(key);
    if (key.endsWith("/")) {
      marked.remove(directory);
    }
    while (!directory.isEmpty()
        && isEmpty(directory)
        && !marked.contains(directory)
        && !withSettings.contains(directory)) {
      rmdir(directory);
      escaped.remove(directory);
      directory = parent(directory);
    }
  }

  void unlink(String key) {
    objects.remove(key);
    escaped.remove(key);
  }

  void rmdir(String directory) {
    List.of(directories, marked, withSettings).forEach(set -> set.remove(directory));
  }

  void renameDirectory(String from, String to) {
    for (Set<String> set : List.of(directories, marked, withSettings, escaped)) {
      for (String path : List.copyOf(set)) {
        if (path.startsWith(from + "/") || (path.equals(from) && set != escaped)) {
          set.remove(path);
          set.add(to + path.substring(from.length()));
        }
      }
    }
    for (String key : List.copyOf(objects.keySet())) {
      if (key.startsWith(from + "/")) {
        objects.put(to + key.substring(from.length()), objects.remove(key));
      }
    }
  }

  List<String> keys() {
    Set<String> keys = new TreeSet<>(objects.keySet());
    directories.stream()
        .filter(directory -> marked.contains(directory) || isEmpty(directory))
        .forEach(directory -> keys.add(directory + "/"));
    return List.copyOf(keys);
  }

  /** Returns the paths of a mount, those of directories with a final slash. */
  List<String> tree() {
    return Stream.concat(
            objects.keySet().stream().map(this::fileOf),
            directories.stream().map(directory -> directory + "/"))
        .sorted()
        .toList();
  }
}
