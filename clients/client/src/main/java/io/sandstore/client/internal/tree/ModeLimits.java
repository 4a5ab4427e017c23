package io.sandstore.client.internal.tree;

import io.sandstore.client.DefaultMode;
import io.sandstore.client.FileStat;
import io.sandstore.client.Identity;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.tree.Ancestors.Directory;
import io.sandstore.host.internal.Platform;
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
final class ModeLimits {
  private static final int SET_GROUP_ID = 02000;

  /**
   * @param hiding the source's directories that its entries leave behind
   */
  private record Level(@Nullable FileStat old, List<Directory> hiding) {}

  private final SandstoreClient client;
  private final Outages outages;
  private final boolean preserve;
  private final CopySource target;
  private final boolean withinCluster;
  private final boolean uploads;
  private final Ancestors ancestors;
  private final ArrayDeque<Level> levels = new ArrayDeque<>();
  private final Map<String, Optional<FileStat>> parentsOfTops = new HashMap<>();
  private @Nullable Identity caller;

  ModeLimits(
      SandstoreClient client,
      Outages outages,
      boolean preserve,
      CopySource source,
      CopySource target) {
    this.client = client;
    this.outages = outages;
    this.preserve = preserve;
    this.target = target;
    this.withinCluster = source instanceof ClusterSource && target instanceof ClusterSource;
    this.uploads = source instanceof LocalSource;
    this.ancestors = new Ancestors(client, outages);
  }

  /** Saves the lookup of a source that is known to be no link. */
  void remember(String path, FileStat file) {
    ancestors.remember(path, file);
  }

  /** Saves the lookup of a directory in the target. */
  void rememberTarget(String directory, FileStat stat) {
    parentsOfTops.put(directory.endsWith("/") ? directory : directory + "/", Optional.of(stat));
  }

  ModeLimit of(CopyStep step) throws IOException {
    FileStat source = step.stat();
    while (levels.size() > step.entry().depth()) {
      levels.pop();
    }
    if (preserve || source.isSymlink()) {
      return ModeLimit.NONE;
    }
    List<Directory> hiding = withinCluster ? hiding(step) : List.of();
    int allowed = ModeLimit.NONE.allowed();
    for (Directory directory : hiding) {
      allowed &= directory.admitsOnlyGroup() && directory.gid() == source.gid() ? ~07 : ~077;
    }
    int mode = source.mode() & allowed;
    boolean sameGroup = mode == ModeLimit.forAnyGroup(mode) || groupOfNew(step) == source.gid();
    boolean inExisting = step.isTop() || levels.getFirst().old != null;
    boolean newIsPrivate =
        target instanceof ClusterSource
            && step.old() == null
            && inExisting
            && existingParent(step).filter(DefaultMode::sharesNothing).isPresent()
            && !(uploads && LocalSource.isOpenToEveryone(step.from()));
    if (source.isDirectory()) {
      levels.push(new Level(step.old(), withinCluster ? hidingBelow(step, hiding) : List.of()));
    }
    return new ModeLimit(allowed, sameGroup, newIsPrivate);
  }

  private List<Directory> hiding(CopyStep step) throws IOException {
    boolean topOrFollowedLink = step.entry().parent() == 0;
    if (!topOrFollowedLink) {
      return levels.getFirst().hiding;
    } else if ((step.stat().mode() & 077) == 0 && !step.stat().isDirectory()) {
      return List.of();
    }
    List<Directory> left = ancestors.of(step.from());
    List<Directory> entered = ancestors.of(step.to());
    List<Directory> common = left.stream().filter(entered::contains).toList();
    left.removeAll(common);
    entered.removeAll(common);
    left.removeIf(each -> each.isOpen() || entered.stream().anyMatch(each::isReplacedBy));
    return left;
  }

  /** A new directory hides what its source did. An existing one keeps its mode, and may not. */
  private static List<Directory> hidingBelow(CopyStep step, List<Directory> above) {
    FileStat old = step.old();
    if (old == null) {
      return List.of();
    }
    List<Directory> hiding = new ArrayList<>(above);
    hiding.add(Directory.of(step.from(), step.stat()));
    hiding.removeIf(each -> each.isOpen() || each.isReplacedBy(Directory.of(step.to(), old)));
    return hiding;
  }

  /** Returns the gid that a new entry gets. On macOS, every directory passes on its own. */
  private int groupOfNew(CopyStep step) throws IOException {
    boolean local = target instanceof LocalSource;
    Optional<FileStat> parent = existingParent(step);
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

  private Optional<FileStat> existingParent(CopyStep step) throws IOException {
    for (Level level : levels) {
      if (level.old != null) {
        return Optional.of(level.old);
      }
    }
    String directory = CopyEntry.directoryOf(step.root().to());
    Optional<FileStat> parent = parentsOfTops.getOrDefault(directory, Optional.empty());
    if (!parentsOfTops.containsKey(directory)) {
      parent = target.find(directory.isEmpty() ? "." : directory, true);
      parentsOfTops.put(directory, parent);
    }
    return parent;
  }
}
