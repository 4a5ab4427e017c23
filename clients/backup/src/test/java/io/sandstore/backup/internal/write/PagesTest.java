package io.sandstore.backup.internal.write;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.backup.Backups;
import io.sandstore.backup.DamagedBackupException;
import io.sandstore.backup.MemoryPlace;
import io.sandstore.backup.Progress;
import io.sandstore.backup.internal.format.Catalog;
import io.sandstore.backup.internal.format.Entry;
import io.sandstore.backup.internal.format.Manifest;
import io.sandstore.backup.internal.format.PageReader;
import io.sandstore.backup.internal.format.Pages;
import io.sandstore.backup.internal.format.StoredRange;
import io.sandstore.backup.internal.format.SuspectPacks;
import io.sandstore.backup.internal.format.TreePath;
import io.sandstore.wire.Attributes;
import io.sandstore.wire.BackupEntry;
import io.sandstore.wire.BackupPage;
import io.sandstore.wire.BackupTree;
import io.sandstore.wire.DirectoryEntry;
import io.sandstore.wire.Extent;
import io.sandstore.wire.FileType;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The pages of one directory, without a cluster. */
class PagesTest {

  private final MemoryPlace place = new MemoryPlace();
  private final PackWriter files =
      new PackWriter(
          "cluster",
          1 << 20,
          () -> "pages/" + place.files.size(),
          (name, bytes, length, _) -> place.put(name, bytes, length));

  private static Entry file(int number) {
    DirectoryEntry metadata =
        DirectoryEntry.newBuilder()
            .setName(Integer.toString(1_000_000 + number))
            .setAttributes(Attributes.newBuilder().setInode(number).setSize(10))
            .build();
    StoredRange range =
        new StoredRange(number + 1, 7, 20, "packs/" + number / 100, number, -number);
    return new Entry(metadata, List.of(new Entry.Piece(2, 8, range, 5)));
  }

  private PageReader read(Entry directory) throws IOException {
    files.flush();
    return new PageReader(new SuspectPacks(place), directory.contents());
  }

  private Entry write(int count) throws IOException {
    PageWriter writer = new PageWriter(files, new TreePath("/"));
    for (int i = 0; i < count; i++) {
      writer.add(file(i), null);
    }
    return writer.finish(DirectoryEntry.getDefaultInstance());
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1, 1000, 40_000})
  void directoryOfAnySizeIsReadBackInOrder(int count) throws IOException {
    Entry directory = write(count);
    assertThat(directory.below()).isEqualTo(new Entry.Totals(count, count, 8L * count));
    PageReader reader = read(directory);
    for (int i = 0; i < count; i++) {
      assertThat(reader.next()).isEqualTo(file(i));
    }
    assertThat(reader.next()).isNull();
  }

  @Test
  void removingAnyEntryRewritesAtMostTwoPagesOfEntries() throws IOException {
    Entry before = write(300);
    for (int removed = 0; removed < 300; removed++) {
      PageReader old = read(before);
      PageWriter writer = new PageWriter(files, new TreePath("/"));
      List<Entry> expected = new ArrayList<>();
      for (Entry entry = old.next(); entry != null; entry = old.next()) {
        if (entry.inode() != removed) {
          writer.add(entry, old.leaf());
          expected.add(entry);
        }
      }
      PageReader reader = read(writer.finish(DirectoryEntry.getDefaultInstance()));
      List<StoredRange> rewritten = new ArrayList<>();
      for (Entry entry : expected) {
        assertThat(reader.next()).isEqualTo(entry);
        if (!reader.leaf().location().pack().equals(before.contents().pack())) {
          rewritten.add(reader.leaf().location());
        }
      }
      assertThat(reader.next()).isNull();
      assertThat(rewritten.stream().distinct()).hasSizeLessThanOrEqualTo(2);
    }
  }

  @Test
  void pageWithAnUnsafeNameOrAnInvalidLocationIsRejected() {
    List<Consumer<BackupPage.Builder>> defects =
        List.of(
            page -> page.getItemsBuilder(0).getEntryBuilder().setName("a/b"),
            page -> page.getItemsBuilder(0).getEntryBuilder().setName(".."),
            page -> page.getItemsBuilder(0).getEntryBuilder().setName(""),
            page -> page.setFiles(0, "packs/../../secret"),
            page -> page.getItemsBuilder(0).getContentsBuilder().setPack(0),
            page -> page.getItemsBuilder(0).getExtentsBuilder(0).setOffset(3),
            page -> page.getItemsBuilder(0).getExtentsBuilder(0).setRangeOffset(13),
            page -> page.getItemsBuilder(0).addExtents(page.getItems(0).getExtents(0)),
            page -> page.getItemsBuilder(0).getExtentsBuilder(0).getRangeBuilder().setPack(1),
            page -> page.getItemsBuilder(0).getExtentsBuilder(0).getRangeBuilder().setLength(-1));
    for (Consumer<BackupPage.Builder> defect : defects) {
      BackupPage.Builder page = Pages.ofEntries(List.of(file(1))).toBuilder();
      defect.accept(page);
      assertThatThrownBy(() -> Pages.entries("pages/0", page.build()))
          .isInstanceOf(DamagedBackupException.class);
    }
  }

  @Test
  void repeatedInnerPageIsRejected() throws IOException {
    StoredRange page = write(1).contents();
    for (int level = 0; level < 2; level++) {
      byte[] bytes = Pages.ofChildren(List.of(page, page)).toByteArray();
      page = files.add(0, new LiveBlock.Range(0, 0, bytes.length), bytes);
    }
    files.flush();
    PageReader reader = new PageReader(new SuspectPacks(place), page);
    reader.next();
    assertThatThrownBy(reader::next).isInstanceOf(DamagedBackupException.class);
    assertThatThrownBy(reader::next).isInstanceOf(DamagedBackupException.class);
    assertThat(reader.next()).isNull();
  }

  @Test
  void format1ExtentWithANegativeOffsetOrLengthIsRejected() {
    for (Extent.Builder extent :
        List.of(
            Extent.newBuilder().setOffset(-1).setLength(1), Extent.newBuilder().setLength(-1))) {
      DirectoryEntry.Builder file = DirectoryEntry.newBuilder().setName("a").addExtents(extent);
      BackupTree tree =
          BackupTree.newBuilder().addEntries(BackupEntry.newBuilder().setEntry(file)).build();
      assertThatThrownBy(() -> new Manifest("trees/t", tree))
          .isInstanceOf(DamagedBackupException.class);
    }
  }

  @Test
  void directoriesThatShareTheirPagesDoNotMultiplyTheWalk() throws IOException {
    DirectoryEntry.Builder directory =
        DirectoryEntry.newBuilder()
            .setAttributes(Attributes.newBuilder().setType(FileType.DIRECTORY));
    Entry top = write(1);
    for (int level = 0; level < 14; level++) {
      PageWriter writer = new PageWriter(files, new TreePath("/"));
      for (String name : List.of("a", "b")) {
        writer.add(
            new Entry(directory.setName(name).build(), List.of(), top.contents(), top.below()),
            null);
      }
      top = writer.finish(directory.build());
    }
    files.flush();
    Catalog.add(place, "t", BackupTree.newBuilder().setTop(Pages.ofEntries(List.of(top))).build());
    assertThat(Backups.verify(place, Progress.NONE).restorable()).isZero();
    assertThat(place.reads).isLessThan(50);
  }
}
