package io.sandstore.crash;

import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.BooleanSupplier;
import java.util.function.IntUnaryOperator;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * The files of a disk in memory by path, and what a power loss does to them.
 *
 * <p>Afterwards each name is what it was at its directory's last fsync, or something that it has
 * become since, independently of other names and of the files' bytes. So a rename can lose both
 * names. That is weaker than a journaling file system, so no code can depend on the order in which
 * one of them writes. Not thread-safe.
 */
public final class FileTable<F extends MemoryFile> {

  private final Granularity granularity;
  private final TreeMap<String, F> names = new TreeMap<>();
  private final NavigableMap<String, F> view = Collections.unmodifiableNavigableMap(names);
  private final TreeMap<String, F> durable = new TreeMap<>();

  /** The versions of a name since its directory's last fsync, oldest first; null is a removal. */
  private final TreeMap<String, List<@Nullable F>> unforced = new TreeMap<>();

  public FileTable(Granularity granularity) {
    this.granularity = granularity;
  }

  /** Returns an independent table in the same state, with one copy of each file. */
  FileTable<F> copy(UnaryOperator<F> copier) {
    FileTable<F> copy = new FileTable<>(granularity);
    Map<F, F> copies = new HashMap<>();
    names.forEach((path, file) -> copy.names.put(path, copies.computeIfAbsent(file, copier)));
    durable.forEach((path, file) -> copy.durable.put(path, copies.computeIfAbsent(file, copier)));
    for (Map.Entry<String, List<@Nullable F>> name : unforced.entrySet()) {
      List<@Nullable F> versions = new ArrayList<>();
      for (F file : name.getValue()) {
        versions.add(file == null ? null : copies.computeIfAbsent(file, copier));
      }
      copy.unforced.put(name.getKey(), versions);
    }
    return copy;
  }

  /** Returns a read-only view of the files that a process sees. */
  public NavigableMap<String, F> byPath() {
    return view;
  }

  /** Returns the sorted names directly in a directory. */
  public List<String> list(String directory) {
    String prefix = directory.isEmpty() ? "" : directory + "/";
    TreeSet<String> found = new TreeSet<>();
    for (String path : names.tailMap(prefix, true).keySet()) {
      if (!path.startsWith(prefix)) {
        break;
      }
      int slash = path.indexOf('/', prefix.length());
      found.add(path.substring(prefix.length(), slash < 0 ? path.length() : slash));
    }
    return List.copyOf(found);
  }

  public void put(String path, F file) {
    names.put(path, file);
    file.name = path;
    recordVersion(path, file);
  }

  /** Removes a name if it exists. */
  public void remove(String path) {
    if (names.remove(path) != null) {
      recordVersion(path, null);
    }
  }

  public void rename(String from, String to) throws NoSuchFileException {
    F file = names.get(from);
    if (file == null) {
      throw new NoSuchFileException(from);
    }
    remove(from);
    put(to, file);
  }

  private void recordVersion(String path, @Nullable F file) {
    if (granularity == Granularity.PAGES) {
      unforced.remove(path);
      if (Objects.equals(file, durable.get(path))) {
        return;
      }
    }
    unforced.computeIfAbsent(path, _ -> new ArrayList<>()).add(file);
  }

  /** Removes a name durably, as corruption does. */
  public void erase(String path) {
    names.remove(path);
    durable.remove(path);
    unforced.remove(path);
  }

  /** Removes all names durably. */
  public void clear() {
    names.clear();
    durable.clear();
    unforced.clear();
  }

  public void forceDirectory(String directory) {
    for (String path : List.copyOf(unforced.keySet())) {
      if (path.substring(0, Math.max(0, path.lastIndexOf('/'))).equals(directory)) {
        forceName(path);
      }
    }
  }

  /** Makes all names and all files durable. */
  public void forceAll() {
    names.values().forEach(MemoryFile::force);
    List.copyOf(unforced.keySet()).forEach(this::forceName);
  }

  private void forceName(String path) {
    unforced.remove(path);
    persist(path, names.get(path));
  }

  private void persist(String path, @Nullable F file) {
    if (file == null) {
      durable.remove(path);
    } else {
      durable.put(path, file);
    }
  }

  /**
   * Cuts the power. The two functions decide what survives. Their calls depend only on the state
   * before, so equal decisions give an equal disk. A removed file whose name returns is not torn.
   *
   * @param survives called for each unit of the changes to the files
   * @param survivingVersion called for each changed name with its number of new versions; returns
   *     the one that survives, counted from 1, or 0 for none
   * @param atomicRenames false if a renamed file may stay under its old and its new name
   */
  public void losePower(
      BooleanSupplier survives, IntUnaryOperator survivingVersion, boolean atomicRenames) {
    names.values().forEach(file -> file.losePower(survives));
    List<String> changed = new ArrayList<>(unforced.keySet());
    changed.sort(Comparator.comparing(path -> !names.containsKey(path))); // Removals come last.
    for (String path : changed) {
      List<@Nullable F> versions = Objects.requireNonNull(unforced.remove(path));
      int version = survivingVersion.applyAsInt(versions.size());
      if (version > 0) {
        persist(path, versions.get(version - 1));
      }
    }
    if (atomicRenames) {
      durable.entrySet().removeIf(entry -> isFormerName(entry.getKey(), entry.getValue()));
    }
    names.clear();
    names.putAll(durable);
  }

  private boolean isFormerName(String path, F file) {
    return !file.name.equals(path) && file.equals(durable.get(file.name));
  }
}
