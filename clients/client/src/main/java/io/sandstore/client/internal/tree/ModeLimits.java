package io.sandstore.client.internal.tree;

import io.sandstore.client.DefaultMode;
import io.sandstore.client.FileStat;
import io.sandstore.client.Identity;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.tree.Ancestors.Directory;
import io.sandstore.host.internal.Platform;
import io.sandstore.tree.internal.ClusterPaths;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Finds the {@link ModeLimit} of each entry that a copy plans, in the order of the walk. It looks
 * up a directory or group only if the result depends on it. Not thread-safe.
 */
public final class ModeLimits {
  private static final int SET_GROUP_ID = 02000;

  /** The source or the target of a copy. The defaults describe a cluster. */
  public interface Side {
    Optional<FileStat> find(String path, boolean followLink) throws IOException;

    /** Returns true for this machine. */
    default boolean isLocal() {
      return false;
    }

    /** Returns true if a path is known to be readable by every user of its side. */
    default boolean isOpenToEveryone(String path) {
      return false;
    }
  }

  /**
   * An entry that is copied.
   *
   * @param old what the target has at its path
   * @param depth 0 for the top of the copy
   * @param listed false for the top and for a followed link, which were not found in a listing of
   *     their directory
   * @param top the path of the copy's top in the target
   */
  public record Entry(
      String from,
      String to,
      FileStat stat,
      @Nullable FileStat old,
      int depth,
      boolean listed,
      String top) {}

  /**
   * @param hiding the source's directories that its entries leave behind
   */
  private record Level(@Nullable FileStat old, List<Directory> hiding) {}

  private final SandstoreClient client;
  private final Outages outages;
  private final boolean preserve;
  private final Side origin;
  private final Side target;
  private final boolean withinCluster;
  private final Ancestors ancestors;
  private final ArrayDeque<Level> levels = new ArrayDeque<>();
  private final Map<String, Optional<FileStat>> parentsOfTops = new HashMap<>();
  private @Nullable Identity caller;

  public ModeLimits(
      SandstoreClient client, Outages outages, boolean preserve, Side origin, Side target) {
    this.client = client;
    this.outages = outages;
    this.preserve = preserve;
    this.origin = origin;
    this.target = target;
    this.withinCluster = !origin.isLocal() && !target.isLocal();
    this.ancestors = new Ancestors(client, outages);
  }

  /** Saves the lookup of a source that is known to be no link. */
  public void remember(String path, FileStat file) {
    ancestors.remember(path, file);
  }

  /** Saves the lookup of a directory in the target. */
  public void rememberTarget(String directory, FileStat stat) {
    parentsOfTops.put(directory.endsWith("/") ? directory : directory + "/", Optional.of(stat));
  }

  public ModeLimit of(Entry entry) throws IOException {
    FileStat source = entry.stat();
    while (levels.size() > entry.depth()) {
      levels.pop();
    }
    if (preserve || source.isSymlink()) {
      return ModeLimit.NONE;
    }
    List<Directory> hiding = withinCluster ? hiding(entry) : List.of();
    int allowed = ModeLimit.NONE.allowed();
    for (Directory directory : hiding) {
      allowed &= directory.admitsOnlyGroup() && directory.gid() == source.gid() ? ~07 : ~077;
    }
    int mode = source.mode() & allowed;
    boolean sameGroup = mode == ModeLimit.forAnyGroup(mode) || groupOfNew(entry) == source.gid();
    boolean inExisting = entry.depth() == 0 || levels.getFirst().old != null;
    boolean newIsPrivate =
        !target.isLocal()
            && entry.old() == null
            && inExisting
            && existingParent(entry).filter(DefaultMode::sharesNothing).isPresent()
            && !origin.isOpenToEveryone(entry.from());
    if (source.isDirectory()) {
      levels.push(new Level(entry.old(), withinCluster ? hidingBelow(entry, hiding) : List.of()));
    }
    return new ModeLimit(allowed, sameGroup, newIsPrivate);
  }

  private List<Directory> hiding(Entry entry) throws IOException {
    if (entry.listed()) {
      return levels.getFirst().hiding;
    } else if ((entry.stat().mode() & 077) == 0 && !entry.stat().isDirectory()) {
      return List.of();
    }
    List<Directory> left = ancestors.of(entry.from());
    List<Directory> entered = ancestors.of(entry.to());
    List<Directory> common = left.stream().filter(entered::contains).toList();
    left.removeAll(common);
    entered.removeAll(common);
    left.removeIf(each -> each.isOpen() || entered.stream().anyMatch(each::isReplacedBy));
    return left;
  }

  /** A new directory hides what its source did. An existing one keeps its mode, and may not. */
  private static List<Directory> hidingBelow(Entry entry, List<Directory> above) {
    FileStat old = entry.old();
    if (old == null) {
      return List.of();
    }
    List<Directory> hiding = new ArrayList<>(above);
    hiding.add(Directory.of(entry.from(), entry.stat()));
    hiding.removeIf(each -> each.isOpen() || each.isReplacedBy(Directory.of(entry.to(), old)));
    return hiding;
  }

  /** Returns the gid that a new entry gets. On macOS, every directory passes on its own. */
  private int groupOfNew(Entry entry) throws IOException {
    boolean local = target.isLocal();
    Optional<FileStat> parent = existingParent(entry);
    if (local && !Platform.usesLinuxInterfaces()) {
      return parent.map(FileStat::gid).orElse(-1);
    } else if (parent.isPresent() && (parent.get().mode() & SET_GROUP_ID) != 0) {
      return parent.get().gid();
    }
    if (caller == null) {
      caller = local ? Identity.ofProcess() : outages.get(client::effectiveIdentity);
    }
    return caller.gid();
  }

  private Optional<FileStat> existingParent(Entry entry) throws IOException {
    for (Level level : levels) {
      if (level.old != null) {
        return Optional.of(level.old);
      }
    }
    String directory = ClusterPaths.prefix(entry.top());
    Optional<FileStat> parent = parentsOfTops.getOrDefault(directory, Optional.empty());
    if (!parentsOfTops.containsKey(directory)) {
      parent = target.find(directory.isEmpty() ? "." : directory, true);
      parentsOfTops.put(directory, parent);
    }
    return parent;
  }
}
