package io.sandstore.client.internal.writeback;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.wire.Compound;
import io.sandstore.wire.Errno;
import io.sandstore.wire.JournalEntry;
import io.sandstore.wire.JournalHeader;
import io.sandstore.wire.Location;
import io.sandstore.wire.SetAttributes;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/** Decides what becomes of the pending changes when the cluster has rejected the oldest. */
final class Conflicts {

  private static final int NAME_BYTES_MAX = 255;

  private Conflicts() {}

  /** Returns true if the change may succeed under another name. */
  static boolean lostItsName(JournalEntry rejected, Errno errno) {
    Compound.Step step = rejected.getStep();
    return !rejected.getRenamed()
        && (step.hasRename() ? errno == Errno.ESTALE : errno == Errno.EEXIST);
  }

  /** Returns {@code NAME.conflict-ID}, with the name shortened to fit. */
  static String name(String name, JournalHeader journal, JournalEntry rejected) {
    String suffix = ".conflict-" + id(journal, rejected);
    String kept = name;
    while (kept.getBytes(UTF_8).length + suffix.length() > NAME_BYTES_MAX) {
      kept = kept.substring(0, kept.offsetByCodePoints(kept.length(), -1));
    }
    return kept + suffix;
  }

  /** Identifies a rejection. A process that repeats it gets the same result. */
  static String id(JournalHeader journal, JournalEntry rejected) {
    return "%08x".formatted((int) (journal.getMemory() + rejected.getStep().getNumber()));
  }

  /** Moves the name that the oldest change adds to a conflict name, until a change frees it. */
  static List<JournalEntry> renameFirst(List<JournalEntry> pending, JournalHeader journal) {
    JournalEntry.Builder first = pending.getFirst().toBuilder().setRenamed(true);
    List<Location.Builder> names =
        names(first.getStepBuilder().clearReplaced().clearPrecondition());
    Location lost = names.isEmpty() ? Location.getDefaultInstance() : names.getLast().build();
    String name = name(lost.getPath(), journal, pending.getFirst());
    String oldPath = first.getPath();
    String newPath = ClusterPaths.prefix(oldPath) + name;
    List<JournalEntry> renamed = new ArrayList<>();
    for (JournalEntry original : pending) {
      JournalEntry.Builder entry = renamed.isEmpty() ? first : original.toBuilder();
      names(entry.getStepBuilder()).stream()
          .filter(used -> used.build().equals(lost))
          .forEach(used -> used.setPath(name));
      if ((entry.getPath() + "/").startsWith(oldPath + "/")) {
        entry.setPath(newPath + entry.getPath().substring(oldPath.length()));
      }
      renamed.add(entry.build());
      if (frees(original.getStep(), lost)) {
        break;
      }
    }
    renamed.addAll(pending.subList(renamed.size(), pending.size()));
    return renamed;
  }

  private static boolean frees(Compound.Step step, Location name) {
    return List.of(
            step.getUnlink().getLocation(),
            step.getRmdir().getLocation(),
            step.getRename().getFrom())
        .contains(name);
  }

  /** Returns the names in a step. A rename has its target last. */
  private static List<Location.Builder> names(Compound.Step.Builder step) {
    return switch (step.getOpCase()) {
      case CREATE -> List.of(step.getCreateBuilder().getLocationBuilder());
      case MKDIR -> List.of(step.getMkdirBuilder().getLocationBuilder());
      case SYMLINK -> List.of(step.getSymlinkBuilder().getLocationBuilder());
      case LINK -> List.of(step.getLinkBuilder().getToBuilder());
      case UNLINK -> List.of(step.getUnlinkBuilder().getLocationBuilder());
      case RMDIR -> List.of(step.getRmdirBuilder().getLocationBuilder());
      case RENAME ->
          List.of(step.getRenameBuilder().getFromBuilder(), step.getRenameBuilder().getToBuilder());
      case SET_ATTRIBUTES, WRITE, PUBLISH, OP_NOT_SET -> List.of();
    };
  }

  /**
   * Returns the oldest change and those that must not be committed without it: changes of or in a
   * file that it leaves missing, incomplete or unprotected, changes under the same lock, and the
   * removal of what may be that file's source. The cluster checks the dependencies between names,
   * since each step states the inodes it expects.
   *
   * @param fencedOff the numbers of further changes that must not be committed
   */
  static List<JournalEntry> firstWithDependents(List<JournalEntry> pending, Set<Long> fencedOff) {
    List<JournalEntry> dependents = new ArrayList<>();
    Set<Long> incomplete = new HashSet<>();
    Set<Long> locks = new HashSet<>();
    Set<Integer> writers = new HashSet<>();
    for (JournalEntry entry : pending) {
      Compound.Step step = entry.getStep();
      if (dependents.isEmpty()
          || fencedOff.contains(step.getNumber())
          || !Collections.disjoint(incomplete, entry.getAffectedList())
          || !Collections.disjoint(locks, step.getFence().getFilesList())
          || (entry.getRemovesSource() && writers.contains(entry.getCaller().getUid()))) {
        dependents.add(entry);
        locks.addAll(locksRelyingOn(entry));
        if (LocalChange.addsContent(step)
            || changesAccess(step)
            || step.hasLink()
            || step.getSetAttributes().hasSize()) {
          incomplete.add(entry.getAffected(0));
        }
        if (step.hasWrite()) {
          writers.add(entry.getCaller().getUid());
        }
      }
    }
    return dependents;
  }

  /**
   * Returns the locked files whose holders cannot continue without a change. Times do not count.
   */
  static List<Long> locksRelyingOn(JournalEntry change) {
    Compound.Step step = change.getStep();
    boolean onlyTimes =
        step.hasSetAttributes() && !step.getSetAttributes().hasSize() && !changesAccess(step);
    return onlyTimes ? List.of() : step.getFence().getFilesList();
  }

  /** Returns true if a step sets its subject's mode, owner, group or directory. */
  private static boolean changesAccess(Compound.Step step) {
    SetAttributes op = step.getSetAttributes();
    boolean moves = step.getRename().getFrom().getBase() != step.getRename().getTo().getBase();
    return op.hasMode() || op.hasUid() || op.hasGid() || moves;
  }
}
