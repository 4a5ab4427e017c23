package io.sandstore.node.internal.extent;

import io.sandstore.namespace.FeatureLevel;
import io.sandstore.namespace.Namespace;
import io.sandstore.namespace.Namespace.PartialUse;
import io.sandstore.namespace.Namespace.Piece;
import java.util.List;

/** The part of the {@link Namespace} that the rewriter and its planners read. Thread-safe. */
public final class ExtentView {

  /** Extents read under the namespace's lock at a time. A shorter page is the last one. */
  static final int PAGE = 2048;

  private final Namespace namespace;

  public ExtentView(Namespace namespace) {
    this.namespace = namespace;
  }

  boolean supports(FeatureLevel level) {
    return namespace.level().includes(level);
  }

  List<Piece> page(long inode, long offset, long endInode) {
    return namespace.piecesFrom(inode, offset, endInode, PAGE);
  }

  List<PartialUse> partialUses(List<Piece> page) {
    return namespace.partialUses(page);
  }

  List<Long> takeFragmentedFiles(int atMost) {
    return namespace.takeFragmentedFiles(atMost);
  }

  long extentChanges() {
    return namespace.extentChanges();
  }

  long blockUseChanges() {
    return namespace.blockUseChanges();
  }

  long partialFrees() {
    return namespace.partialFrees();
  }

  boolean isInTreeCopy(long inode) {
    return namespace.isKeptAsItWas(inode);
  }

  boolean isCloned(long inode) {
    return namespace.isCloned(inode);
  }

  boolean isReferenced(long block) {
    return namespace.blockLength(block) > 0;
  }
}
