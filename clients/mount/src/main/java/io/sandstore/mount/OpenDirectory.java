package io.sandstore.mount;

import io.sandstore.client.DirectoryPage;
import io.sandstore.client.SandDirectory;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;

/**
 * A directory that is being read. The names come in their order, page by page; an offset is the
 * place of an entry among those that were shown, and what follows it is asked for by its name:
 * whatever comes and goes meanwhile, a name that stays is shown once. Remembers the names it has
 * shown.
 */
final class OpenDirectory {

  private static final int PAGE = 1000;

  /** Of "." and "..". */
  private static final int DOTS = 2;

  /** For "..", whose number nobody asks for: FUSE's word for not known. */
  private static final long UNKNOWN = 0xffffffffL;

  private final SandDirectory directory;
  private final long handle;
  private final ShownPlaces places;

  /** All names up to the end of the page. */
  private final List<String> names = new ArrayList<>();

  private List<DirectoryPage.Entry> page = List.of();
  private int pageStart;
  private boolean more = true;

  OpenDirectory(SandDirectory directory, long handle, ShownPlaces places) {
    this.directory = directory;
    this.handle = handle;
    this.places = places;
  }

  /** Goes on where a process before this one was. */
  synchronized void resume(long offset) throws IOException {
    long shown = offset - DOTS;
    Optional<String> last = places.before(handle, offset);
    if (last.isPresent()) {
      names.addAll(Collections.nCopies((int) shown, last.get())); // only the last one counts
    } else {
      while (names.size() < shown && load(names.size())) {
        // Behind as many as were shown: nothing better is known.
      }
    }
  }

  /**
   * Entries from an offset on, as many as fit.
   *
   * @param plus with their attributes
   */
  synchronized ByteBuffer read(long offset, int bytes, boolean plus, Replies replies)
      throws IOException {
    if (bytes < 0 || bytes > FuseSession.IO_BYTES_MAX) {
      throw new KernelException(
          KernelException.EINVAL, "invalid readdir buffer size of %d bytes".formatted(bytes));
    }
    if (offset == 0) {
      names.clear();
      page = List.of();
      pageStart = 0;
      more = true;
    }
    ByteBuffer out = Replies.buffer(bytes);
    long at = offset;
    while (at < DOTS) {
      String dots = at == 0 ? "." : "..";
      long inode = at == 0 ? directory.inode() : UNKNOWN;
      at++;
      boolean put =
          plus
              ? Replies.putUnknown(out, inode, at, dots)
              : Replies.putName(out, inode, at, Fuse.S_IFDIR, dots);
      if (!put) {
        return out.flip();
      }
    }
    long i = at - DOTS;
    for (; load(i); i++) {
      DirectoryPage.Entry entry = page.get((int) i - pageStart);
      long next = i + DOTS + 1;
      boolean put =
          plus
              ? replies.putEntry(out, entry.stat(), next, entry.name())
              : Replies.putName(
                  out, entry.stat().inode(), next, Replies.mode(entry.stat()), entry.name());
      if (!put) {
        break;
      }
    }
    if (out.position() > 0 && i > 0) {
      places.shown(handle, i + DOTS, names.get((int) i - 1));
    }
    return out.flip();
  }

  /** Makes sure that an entry is in the page; false if there are no more. */
  private boolean load(long index) throws IOException {
    if (index > names.size()) {
      throw new KernelException(KernelException.EINVAL, "unknown readdir offset");
    }
    int place = (int) index;
    if (place >= pageStart && place < pageStart + page.size()) {
      return true;
    }
    if (place == pageStart + page.size() && !more) {
      return false;
    }
    names.subList(place, names.size()).clear();
    DirectoryPage next = directory.readdir(place == 0 ? "" : names.getLast(), PAGE);
    page = next.entries();
    pageStart = place;
    more = next.more();
    page.forEach(entry -> names.add(entry.name()));
    return !page.isEmpty();
  }
}
