package io.sandstore.client.internal.check;

import static io.sandstore.client.internal.metadata.MetadataClient.location;

import io.sandstore.client.internal.Attempts;
import io.sandstore.client.internal.metadata.MetadataClient;
import io.sandstore.wire.Answer;
import io.sandstore.wire.DirectoryEntry;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Extent;
import io.sandstore.wire.FileType;
import io.sandstore.wire.Layout;
import io.sandstore.wire.Query;
import io.sandstore.wire.ReadDirectory;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.Optional;

/** Lists the extents of a file or a tree, in pages. Skips what is deleted meanwhile. */
public record FileExtents(MetadataClient metadata, Visitor visitor) {
  /** Receives the extents of each file in order. */
  public interface Visitor {
    /** Returns false to skip the rest of the file. */
    boolean visit(long inode, Extent extent) throws IOException;
  }

  /** The rest of a directory. */
  private record Listing(long directory, String after) {}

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

  /** Walks depth first, so it holds the subdirectories of one page for each level. For root. */
  void ofTree(long top) throws IOException {
    ArrayDeque<Listing> pending = new ArrayDeque<>();
    pending.push(new Listing(top, ""));
    while (!pending.isEmpty()) {
      Listing next = pending.pop();
      var op = ReadDirectory.newBuilder().setLocation(location(next.directory)).setContents(true);
      Answer page = query(Query.newBuilder().setReadDirectory(op.setAfter(next.after)));
      if (page.getMore()) {
        pending.push(new Listing(next.directory, page.getEntriesList().getLast().getName()));
      }
      for (DirectoryEntry entry : page.getEntriesList()) {
        if (entry.getAttributes().getType() == FileType.DIRECTORY) {
          pending.push(new Listing(entry.getAttributes().getInode(), ""));
        } else {
          ofEntry(entry);
        }
      }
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
