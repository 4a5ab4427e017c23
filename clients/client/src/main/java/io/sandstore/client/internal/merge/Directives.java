package io.sandstore.client.internal.merge;

import static io.sandstore.client.internal.merge.ChangeListing.isDirectory;

import io.sandstore.client.FileStat;
import io.sandstore.client.internal.merge.PathOutcome.Conflict;
import io.sandstore.client.internal.merge.PathOutcome.KeepTheirs;
import io.sandstore.client.internal.merge.PathOutcome.Remove;
import io.sandstore.client.internal.merge.PathOutcome.TakeOurs;
import io.sandstore.client.internal.merge.PathOutcome.Write;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.wire.CloneChange;
import io.sandstore.wire.MergeDirective;
import io.sandstore.wire.MergeDirective.Action;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;

/**
 * Translates a {@link MergeResult} without conflicts for the cluster. That merges by path, so it
 * needs a directive only where the result is not the change of the one side that has made one.
 */
final class Directives {
  final List<MergeDirective> all = new ArrayList<>();

  /** By path, the contents that a directive still needs as its staged file. */
  final Map<String, byte[]> contents = new HashMap<>();

  private final ChangeListing listing;
  private final MergeResult result;
  private final Set<String> aboveDirectives = new HashSet<>();
  private final Map<Long, CloneChange> byInode = new HashMap<>();

  Directives(ChangeListing listing, MergeResult result) {
    this.listing = listing;
    this.result = result;
    for (String path : result.scope.skipped) {
      add(directive(path, Action.SKIP).setChecked(result.scope.checked.contains(path)));
    }
    Set<String> active = new HashSet<>();
    for (PathOutcome outcome : result.outcomes.values()) {
      if (!(outcome.action() instanceof KeepTheirs)) {
        active.addAll(ClusterPaths.ancestors(outcome.path() + "/x"));
      }
    }
    Set<String> idle = new HashSet<>();
    // Entries come before their directory.
    for (PathOutcome outcome : result.outcomes.descendingMap().values()) {
      CloneChange change = listing.get(outcome.path());
      if (ClusterPaths.ancestors(outcome.path()).stream().noneMatch(this::losesDirectory)
          && !isImplied(change, outcome)) {
        // After a rebase, both sides have changed many files alike.
        Optional<String> top =
            ClusterPaths.ancestors(outcome.path() + "/x").reversed().stream()
                .filter(path -> !active.contains(path))
                .findFirst()
                .filter(path -> !path.equals(outcome.path()) || idle.contains(path));
        if (top.isPresent()) {
          if (idle.add(top.get())) {
            add(directive(top.get(), Action.SKIP).setChecked(true));
          }
          continue;
        }
        MergeDirective.Builder directive = translate(change, outcome);
        if (!change.getLanding() && directive.getAction() != Action.KEEP) {
          directive.setSourceIdentity(change.getTheirs().getIdentity()); // The digest lacks it.
        }
        add(directive);
      }
    }
  }

  /** Returns true if a path is removed or replaced, with all that is below it in the source. */
  private boolean losesDirectory(String path) {
    PathOutcome outcome = result.outcomes.get(path);
    return outcome != null
        && switch (outcome.action()) {
          case Remove _, Write _ -> true;
          case TakeOurs _ -> !isDirectory(listing.get(path).getOurs());
          case KeepTheirs _, Conflict _ -> false;
        };
  }

  private boolean isImplied(CloneChange change, PathOutcome outcome) {
    if (outcome.action() instanceof KeepTheirs) {
      return !change.getOursChanged() || (!change.hasOurs() && !change.hasTheirs());
    }
    boolean asInClone =
        change.hasOurs()
            ? outcome.action() instanceof TakeOurs
            : outcome.action() instanceof Remove;
    return asInClone
        && change.getOursChanged()
        && !change.getTheirsChanged()
        && !aboveDirectives.contains(change.getPath())
        && !(losesDirectory(change.getPath()) && hasSourceChangesBelow(change.getPath()));
  }

  private boolean hasSourceChangesBelow(String directory) {
    return result.below(directory).keySet().stream()
        .anyMatch(path -> listing.get(path).getTheirsChanged());
  }

  private MergeDirective.Builder translate(CloneChange change, PathOutcome outcome) {
    String path = change.getPath();
    return switch (outcome.action()) {
      case KeepTheirs _ -> directive(path, Action.KEEP);
      case TakeOurs _ -> directive(path, Action.TAKE);
      case Remove _ -> directive(path, Action.REMOVE);
      case Write write -> write(outcome, write);
      case Conflict _ -> throw new IllegalStateException("unresolved conflict at " + path);
    };
  }

  private MergeDirective.Builder write(PathOutcome outcome, Write write) {
    MergeDirective.Builder directive =
        directive(outcome.path(), Action.WRITE).setMode(write.mode());
    FileStat model = write.like().orElse(null);
    if (model == null || !model.isSymlink()) {
      contents.put(outcome.path(), write.bytes());
    }
    if (model == null) {
      return directive;
    }
    CloneChange here = listing.get(outcome.path());
    CloneChange holder = has(here, model) ? here : holder(model);
    return holder.getOurs().getAttributes().getInode() == model.inode()
        ? directive.setInClone(holder.getPath())
        : directive.setInSource(holder.getPath());
  }

  private static boolean has(CloneChange change, FileStat file) {
    return change.getOurs().getAttributes().getInode() == file.inode()
        || change.getTheirs().getAttributes().getInode() == file.inode();
  }

  private CloneChange holder(FileStat file) {
    if (byInode.isEmpty()) {
      for (CloneChange change : listing.all()) {
        byInode.put(change.getOurs().getAttributes().getInode(), change);
        byInode.put(change.getTheirs().getAttributes().getInode(), change);
      }
    }
    return Objects.requireNonNull(byInode.get(file.inode()));
  }

  private static MergeDirective.Builder directive(String path, Action action) {
    return MergeDirective.newBuilder().setPath(path).setAction(action);
  }

  private void add(MergeDirective.Builder directive) {
    all.add(directive.build());
    aboveDirectives.addAll(ClusterPaths.ancestors(directive.getPath()));
  }
}
