package io.sandstore.mount.internal.nfs;

import io.sandstore.client.DirectoryPage;
import io.sandstore.client.FileStat;
import io.sandstore.mount.internal.rpc.XdrReader;
import io.sandstore.mount.internal.rpc.XdrWriter;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** READDIR and READDIRPLUS. Thread-safe. */
final class ListingProcedures {

  static final int REPLY_BYTES_MAX = 128 << 10;

  /** The size of a READDIRPLUS entry with the shortest name. */
  private static final int PLUS_ENTRY_BYTES_MIN = 156;

  /** The end of the list, and the eof flag. */
  private static final int TRAILER_BYTES = 8;

  private final Export export;
  private final Parents parents;
  private final Databases databases;
  private final Cookies cookies;

  ListingProcedures(Export export, Parents parents, Databases databases) {
    this.export = export;
    this.parents = parents;
    this.databases = databases;
    this.cookies = new Cookies(export);
  }

  /**
   * @param plus whether the entries have attributes and handles
   */
  void list(XdrReader in, XdrWriter out, boolean plus) throws IOException {
    long directory = export.readHandle(in);
    long cookie = in.int64();
    in.int64(); // The cookie verifier. Cookies do not expire, so it is always 0.
    if (plus) {
      in.int32(); // A hint for the size of the names alone.
    }
    int bytes = (int) Math.min(in.uint32(), REPLY_BYTES_MAX);

    String after = cookies.nameOf(directory, cookie);

    DirectoryPage page =
        plus
            ? export
                .inodes()
                .listWithAttributes(
                    export.caller(), directory, after, bytes / PLUS_ENTRY_BYTES_MIN + 1)
            : export.inodes().list(export.caller(), directory, after);

    int limit = out.size() + bytes - TRAILER_BYTES;
    export.writeCachedAttributes(out, directory);
    int start = out.int64(0).size();
    boolean complete = new Listing(out, directory, plus, limit).addAll(cookie, page);
    if (!complete && out.size() == start) {
      throw new NfsException(Status.TOOSMALL, "no entry fits into " + bytes + " bytes");
    }
    out.bool(false).bool(complete && !page.more());
  }

  /** The entries of one reply. Each method returns false if the reply is full. */
  private final class Listing {
    private final XdrWriter out;
    private final long directory;
    private final boolean plus;
    private final int limit;

    Listing(XdrWriter out, long directory, boolean plus, int limit) {
      this.out = out;
      this.directory = directory;
      this.plus = plus;
      this.limit = limit;
    }

    boolean addAll(long cookie, DirectoryPage page) {
      if (cookie == Cookies.START && !add(directory, ".", Cookies.DOT, null)) {
        return false;
      }
      boolean needsParent = cookie == Cookies.START || cookie == Cookies.DOT;
      if (needsParent && !add(parents.guess(directory), "..", Cookies.DOT_DOT, null)) {
        return false;
      }
      for (DirectoryPage.Entry entry : page.entries()) {
        FileStat file = entry.stat();
        Names.Entry name = new Names.Entry(directory, entry.name());
        parents.seen(name, file);
        databases.seen(name, file);
        FileStat described = plus ? file : null;
        if (!add(file.inode(), entry.name(), cookies.issue(entry.name()), described)) {
          return false;
        }
      }
      return true;
    }

    /**
     * @param described null if the client must look the entry up for its attributes
     */
    private boolean add(long inode, String name, long cookie, @Nullable FileStat described) {
      int start = out.size();
      out.bool(true).int64(inode).string(name).int64(cookie);
      if (described != null) {
        export.writeAttributes(out, described);
        export.writeHandle(out.bool(true), new FileId.Ordinary(inode));
      } else if (plus) {
        out.bool(false).bool(false);
      }
      boolean fits = out.size() <= limit;
      if (!fits) {
        out.truncate(start);
      }
      return fits;
    }
  }
}
