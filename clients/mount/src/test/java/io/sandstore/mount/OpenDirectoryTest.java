package io.sandstore.mount;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.DirectoryPage;
import io.sandstore.client.FileStat;
import java.io.IOException;
import java.lang.ref.WeakReference;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Reads a directory that has more names than a descriptor remembers. */
class OpenDirectoryTest {

  private static final int FILES = 3 * OpenDirectory.NAMES_MAX;
  private static final int DOTS = 2;
  private static final int ENTRY_BYTES = 32;

  private final List<WeakReference<String>> listed = new ArrayList<>();
  private final ShownPlaces places = new ShownPlaces(ByteBuffer.allocate(ShownPlaces.BYTES));
  private final OpenDirectory directory = new OpenDirectory(1, this::page, 7, places);

  /** Files below this number were deleted. A file's name and its inode are its number. */
  private int firstFile = 1;

  private DirectoryPage page(String after) {
    int from = Math.max(firstFile, after.isEmpty() ? 0 : Integer.parseInt(after) + 1);
    List<DirectoryPage.Entry> entries = new ArrayList<>();
    for (int file = from; file <= FILES && entries.size() < 1000; file++) {
      String name = Integer.toString(file);
      listed.add(new WeakReference<>(name));
      FileStat stat = new FileStat(file, FileStat.Type.FILE, 0, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0);
      entries.add(new DirectoryPage.Entry(name, stat));
    }
    return new DirectoryPage(entries, from + entries.size() <= FILES);
  }

  /** Returns the inode of the entry after this many files. */
  private static long fileAfter(OpenDirectory open, long files) throws IOException {
    return open.read(DOTS + files, ENTRY_BYTES).getLong(0);
  }

  private void readAll(boolean deleting) throws IOException {
    int seen = 0;
    for (ByteBuffer out = directory.read(DOTS, 4096);
        out.hasRemaining();
        out = directory.read(DOTS + seen, 4096)) {
      for (int at = 0; at < out.limit(); at += ENTRY_BYTES) {
        assertThat(out.getLong(at)).isEqualTo(++seen);
      }
      firstFile = deleting ? seen + 1 : 1;
    }
    assertThat(seen).isEqualTo(FILES);
  }

  @Test
  void descriptorRetainsABoundedNumberOfNames() throws IOException {
    readAll(true);
    System.gc();
    assertThat(listed.stream().filter(name -> name.get() != null).count())
        .isLessThanOrEqualTo(OpenDirectory.NAMES_MAX);
  }

  @Test
  void recentOffsetSurvivesDeletionOfEarlierEntries() throws IOException {
    readAll(false);
    firstFile = 500;
    int recent = FILES - OpenDirectory.NAMES_MAX / 2;
    assertThat(fileAfter(directory, recent)).isEqualTo(recent + 1);
  }

  @Test
  void everyOlderOffsetIsCountedFromTheFirstEntry() throws IOException {
    readAll(false);
    for (int files : new int[] {OpenDirectory.NAMES_MAX, 5, FILES - 1, 0}) {
      assertThat(fileAfter(directory, files)).isEqualTo(files + 1);
    }
  }

  @Test
  void successorContinuesAfterTheLastNameShown() throws IOException {
    int shown = FILES - 10;
    assertThat(fileAfter(directory, shown - 1)).isEqualTo(shown);
    firstFile = shown + 1;
    OpenDirectory successor = new OpenDirectory(1, this::page, 7, places);
    successor.resume(DOTS + shown);
    assertThat(fileAfter(successor, shown)).isEqualTo(shown + 1);
  }
}
