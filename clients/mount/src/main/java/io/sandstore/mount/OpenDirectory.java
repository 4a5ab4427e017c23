package io.sandstore.mount;

import io.sandstore.client.DirectoryPage;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * A directory that is being read. The names come in their order, page by page; an offset is the
 * place of an entry among those that were shown, and what follows it is asked for by its name:
 * whatever comes and goes meanwhile, a name that stays is shown once. Remembers the most recent
 * names, at most {@value #NAMES_MAX}.
 */
final class OpenDirectory {

  interface Pages {
    DirectoryPage after(String name) throws IOException;
  }

  /** An offset further back than half of this many entries may be counted from the first one. */
  static final int NAMES_MAX = 1 << 15;

  /** Of "." and "..". */
  private static final int DOTS = 2;

  /** For "..", whose number nobody asks for: FUSE's word for not known. */
  private static final long UNKNOWN = 0xffffffffL;

  private final long inode;
  private final Pages pages;
  private final long handle;
  private final ShownPlaces places;

  /** The names up to the end of the page, without the first {@link #forgotten}. */
  private final List<String> names = new ArrayList<>();

  private int forgotten;
  private List<DirectoryPage.Entry> page = List.of();
  private int pageStart;
  private boolean more = true;

  OpenDirectory(long inode, Pages pages, long handle, ShownPlaces places) {
    this.inode = inode;
    this.pages = pages;
    this.handle = handle;
    this.places = places;
  }

  /** Goes on where a process before this one was. */
  synchronized void resume(long offset) throws IOException {
    long shown = offset - DOTS;
    Optional<String> last = places.before(handle, offset);
    // Only the last name counts. Without it, the offset is counted from the first entry.
    if (last.isPresent()) {
      forgotten = (int) shown - 1;
      names.add(last.get());
    }
    pageStart = listed();
  }

  /** Returns the number of entries up to the end of the page. */
  private int listed() {
    return forgotten + names.size();
  }

  private void rewind() {
    names.clear();
    forgotten = 0;
    page = List.of();
    pageStart = 0;
    more = true;
  }

  /** Entries from an offset on, as many as fit. */
  synchronized ByteBuffer read(long offset, int bytes) throws IOException {
    if (bytes < 0 || bytes > FuseSession.IO_BYTES_MAX) {
      throw new KernelException(
          KernelException.EINVAL, "invalid readdir buffer size of %d bytes".formatted(bytes));
    }
    if (offset == 0) {
      rewind();
    }
    ByteBuffer out = Replies.buffer(bytes);
    long at = offset;
    while (at < DOTS) {
      String dots = at == 0 ? "." : "..";
      long number = at == 0 ? inode : UNKNOWN;
      at++;
      if (!Replies.putName(out, number, at, Fuse.S_IFDIR, dots)) {
        return out.flip();
      }
    }
    long i = at - DOTS;
    for (; load(i); i++) {
      DirectoryPage.Entry entry = page.get((int) i - pageStart);
      long next = i + DOTS + 1;
      if (!Replies.putName(
          out, entry.stat().inode(), next, entry.stat().unixMode(), entry.name())) {
        break;
      }
    }
    if (out.position() > 0 && i > 0) {
      places.shown(handle, i + DOTS, names.get((int) i - 1 - forgotten));
    }
    return out.flip();
  }

  /** Makes sure that an entry is in the page; false if there are no more. */
  private boolean load(long index) throws IOException {
    if (forgotten > 0 && index <= forgotten) {
      rewind();
    }
    while (index > listed()) { // The offset is from another descriptor, or its name is forgotten.
      if (!load(listed())) {
        return false;
      }
    }
    int place = (int) index;
    if (place >= pageStart && place < pageStart + page.size()) {
      return true;
    }
    if (place == pageStart + page.size() && !more) {
      return false;
    }
    names.subList(place - forgotten, names.size()).clear();
    DirectoryPage next = pages.after(place == 0 ? "" : names.getLast());
    page = next.entries();
    pageStart = place;
    more = next.more();
    if (names.size() + page.size() > NAMES_MAX) {
      int oldest = names.size() - NAMES_MAX / 2;
      names.subList(0, oldest).clear();
      forgotten += oldest;
    }
    page.forEach(entry -> names.add(entry.name()));
    return !page.isEmpty();
  }
}
