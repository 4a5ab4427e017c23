package io.sandstore.mount;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.Test;

class PageVersionsTest {

  private final PageVersions versions = new PageVersions();

  @Test
  void aFileThatWasOnlyLookedUpOrWrittenIsUnreadOnce() {
    versions.sizeSent(7, 0);
    versions.extended(7, 110_000);
    versions.sizeSent(7, 110_000);

    assertThat(versions.setIfUnread(7, 110_001, 42)).isFalse();
    assertThat(versions.setIfUnread(7, 110_000, 42)).isTrue();
    assertThat(versions.has(7, 42)).isTrue();
    assertThat(versions.setIfUnread(7, 110_000, 43)).isFalse();
  }

  @Test
  void noFileIsUnreadAfterATakeover() {
    versions.distrustAll();
    versions.sizeSent(7, 5);

    assertThat(versions.setIfUnread(7, 5, 42)).isFalse();
  }

  @Test
  void aFileIsUnreadOnlyIfTheKernelHasNoPageAndOneSizeAlsoWhenFilesShareASlot() {
    Random random = new Random(1);
    long[] sizes = {0, 1, 4096, 1L << 40, (1L << 40) + 1};
    int unread = 0;
    for (int slot = 1; slot <= 20_000; slot++) {
      Set<Long> withPages = new HashSet<>();
      Map<Long, Set<Long>> possibleSizes = new HashMap<>();
      for (int step = 0; step < 8; step++) {
        long inode = slot + (long) random.nextInt(2) * PageVersions.SLOTS;
        long size = sizes[random.nextInt(sizes.length)];
        Set<Long> possible = possibleSizes.computeIfAbsent(inode, _ -> new HashSet<>());
        // The kernel calls on no file that it has not looked up.
        switch (possible.isEmpty() ? 0 : random.nextInt(6)) {
          case 0 -> {
            versions.sizeSent(inode, size);
            possible.add(size);
          }
          case 1 -> {
            versions.extended(inode, size);
            if (possible.removeIf(known -> known < size)) {
              possible.add(size);
            }
          }
          case 2 -> {
            versions.touched(inode);
            withPages.add(inode);
          }
          case 3 -> {
            versions.dropped(inode, random.nextBoolean() ? 0 : random.nextLong());
            withPages.add(inode);
          }
          default -> {
            if (versions.setIfUnread(inode, size, random.nextLong())) {
              assertThat(withPages.add(inode)).isTrue();
              assertThat(possible).containsExactly(size);
              unread++;
            }
          }
        }
      }
    }
    assertThat(unread).isGreaterThan(1000);
  }
}
