package io.sandstore.namespace.internal.snapshot;

import io.sandstore.namespace.internal.fault.Reason;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.state.Tree;
import io.sandstore.wire.Errno;
import io.sandstore.wire.MergeDirective;
import io.sandstore.wire.PromoteClone;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** The directives of a merge at and below one path. */
public final class MergeDirectives {

  /** Bounds the heap of the directives, whose paths may be short in bytes but deep. */
  static final int PATHS_MAX = 32_768;

  private final Map<String, MergeDirectives> entries = new TreeMap<>();
  private MergeDirective own = MergeDirective.getDefaultInstance();

  private MergeDirectives() {}

  /** Returns the directives below the top directory. They must be valid. */
  static MergeDirectives of(List<MergeDirective> directives) {
    MergeDirectives top = new MergeDirectives();
    int paths = 0;
    for (MergeDirective directive : directives) {
      MergeDirectives at = top;
      for (String name : directive.getPath().split("/", -1)) {
        if (!at.entries.containsKey(name) && ++paths > PATHS_MAX) {
          throw invalid(directive, "a merge takes directives for " + PATHS_MAX + " paths at most");
        }
        at = at.entries.computeIfAbsent(name, _ -> new MergeDirectives());
      }
      at.own = directive;
    }
    return top;
  }

  /** Rejects directives that are invalid in any state (EINVAL). */
  public static void validate(PromoteClone op) {
    Set<String> paths = new HashSet<>();
    for (MergeDirective directive : op.getDirectivesList()) {
      checkPath(directive, directive.getPath());
      if (directive.hasInClone() || directive.hasInSource()) {
        checkPath(directive, directive.getInClone() + directive.getInSource());
      }
      if (!op.getMerge()) {
        throw invalid(directive, "only a merge takes directives");
      }
      if (!paths.add(directive.getPath())) {
        throw invalid(directive, "the path has another one");
      }
      if (directive.getAction() == MergeDirective.Action.UNSPECIFIED
          || directive.getAction() == MergeDirective.Action.UNRECOGNIZED) {
        throw invalid(directive, "unknown action " + directive.getActionValue());
      }
      if ((directive.getMode() & ~07777) != 0) {
        throw invalid(directive, "the mode must be at most 07777");
      }
    }
  }

  private static void checkPath(MergeDirective directive, String path) {
    Tree.checkPath(path);
    if (List.of(path.split("/", -1)).contains("")) {
      throw invalid(directive, "a path must be relative, and have no empty name");
    }
  }

  static Refused invalid(MergeDirective directive, String why) {
    return new Refused(Errno.EINVAL, Reason.MERGE_DIRECTIVE_INVALID, directive.getPath(), why);
  }

  /** Returns the directive of this path. Its action is unspecified if there are only some below. */
  MergeDirective own() {
    return own;
  }

  /** Returns the names that have a directive at or below them, in order. */
  Map<String, MergeDirectives> entries() {
    return entries;
  }

  /** Returns true if exactly this path is skipped, and left out of the digest. */
  boolean skips(String path) {
    @Nullable MergeDirectives at = this;
    for (String name : path.split("/", -1)) {
      at = at == null ? null : at.entries.get(name);
    }
    return at != null && at.own.getAction() == MergeDirective.Action.SKIP && !at.own.getChecked();
  }
}
