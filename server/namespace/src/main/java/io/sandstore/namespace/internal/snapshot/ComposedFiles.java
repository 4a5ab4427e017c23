package io.sandstore.namespace.internal.snapshot;

import io.sandstore.namespace.internal.effect.BoundedWalk;
import io.sandstore.namespace.internal.fault.Reason;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.wire.Errno;
import io.sandstore.wire.MergeDirective;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Plans the files that a merge writes, such as merged text. Their contents are copied from files
 * without a name, which the cluster deletes like any other orphan.
 *
 * @param workspace the top directory of the clone
 */
record ComposedFiles(NamespaceState state, TreeSync sync, Inode workspace, Inode source) {

  void plan(
      MergeDirective directive, String name, Inode directory, BoundedWalk.@Nullable Entry present) {
    Inode staged = directive.getStaged() == 0 ? null : staged(directive);
    Inode model =
        switch (directive.getModelCase()) {
          case IN_CLONE -> find(workspace, directive.getInClone());
          case IN_SOURCE -> find(source, directive.getInSource());
          case MODEL_NOT_SET -> staged;
        };
    if (model == null || !(model.isRegular() || (model.isSymlink() && staged == null))) {
      throw MergeDirectives.invalid(directive, "its model is missing or has the wrong type");
    }
    BoundedWalk.requireRead(state.caller, model, name);
    Inode heir = directive.hasInSource() ? model : present == null ? directory : present.inode();
    boolean inPlace = directive.getInClone().equals(directive.getPath());
    // A file with hard links has only one parent.
    long parent = inPlace ? directoryOf(directive.getPath()).id() : model.parent();
    sync.planComposed(
        new BoundedWalk.Entry(new Keys.Dentry(parent, name), model.withMode(directive.getMode())),
        Objects.requireNonNullElse(staged, model),
        inPlace ? null : heir,
        directory,
        present);
  }

  private Inode staged(MergeDirective directive) {
    Inode file = state.tree.open(directive.getStaged());
    if (!file.isRegular() || file.links() != 0 || !state.caller.owns(file)) {
      throw MergeDirectives.invalid(directive, "its contents must be the caller's unnamed file");
    }
    state.caller.requireWayTo(file);
    return file;
  }

  private Inode directoryOf(String path) {
    return path.contains("/") ? find(workspace, ClusterPaths.parent(path)) : workspace;
  }

  /** Follows no symbolic links. */
  private Inode find(Inode top, String path) {
    Inode at = top;
    for (String name : path.split("/", -1)) {
      BoundedWalk.requireRead(state.caller, at, path);
      at = state.tree.visibleChild(at, name);
      if (at == null) {
        throw new Refused(Errno.ESTALE, Reason.MERGE_OUTDATED);
      }
    }
    return at;
  }
}
