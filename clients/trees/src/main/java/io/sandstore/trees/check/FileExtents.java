package io.sandstore.trees.check;

import io.sandstore.client.internal.metadata.MetadataClient;
import io.sandstore.client.internal.tree.TreeEntry;
import io.sandstore.client.internal.tree.TreeWalk;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.wire.Answer;
import io.sandstore.wire.DirectoryEntry;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Extent;
import io.sandstore.wire.Layout;
import io.sandstore.wire.Query;
import java.io.IOException;
import java.util.Optional;

/** Lists the extents of a file or a tree, in pages. Skips what is deleted meanwhile. */
public record FileExtents(MetadataClient metadata, Visitor visitor) {
  /** Receives the extents of each file in order. */
  public interface Visitor {
    /** Returns false to skip the rest of the file. */
    boolean visit(long inode, Extent extent) throws IOException;
  }

  public void ofFile(long inode, long offset) throws IOException {
    Layout.Builder op =
        Layout.newBuilder().setInode(inode).setOffset(offset).setLength(Long.MAX_VALUE);
    while (true) {
      Answer page = query(Query.newBuilder().setLayout(op));
      for (Extent extent : page.getExtentsList()) {
        if (!visitor.visit(inode, extent)) {
          return;
        }
        op.setOffset(end(extent));
      }
      if (!page.getMore()) {
        return;
      }
    }
  }

  /** Needs root. */
  void ofTree(TreeWalk walk) throws IOException {
    walk.withContents();
    for (TreeEntry entry = walk.next(); entry != null; entry = walk.next()) {
      ofEntry(entry.listed());
    }
  }

  private void ofEntry(DirectoryEntry file) throws IOException {
    long inode = file.getAttributes().getInode();
    for (Extent extent : file.getExtentsList()) {
      if (!visitor.visit(inode, extent)) {
        return;
      }
    }
    if (file.getMoreExtents()) {
      ofFile(inode, end(file.getExtentsList().getLast()));
    }
  }

  private Answer query(Query.Builder query) throws IOException {
    Optional<Answer> page = Attempts.get(() -> metadata.query(query), Errno.ESTALE);
    return page.orElse(Answer.getDefaultInstance());
  }

  static long end(Extent extent) {
    return extent.getOffset() + extent.getLength();
  }
}
