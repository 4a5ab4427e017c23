package io.sandstore.namespace;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Command;
import io.sandstore.wire.CopyTree;
import io.sandstore.wire.Create;
import io.sandstore.wire.Credentials;
import io.sandstore.wire.DirectoryEntry;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Link;
import io.sandstore.wire.Location;
import io.sandstore.wire.Mkdir;
import io.sandstore.wire.Query;
import io.sandstore.wire.ReadDirectory;
import io.sandstore.wire.ReapOrphans;
import io.sandstore.wire.Rename;
import io.sandstore.wire.RetainOrphans;
import io.sandstore.wire.Rmdir;
import io.sandstore.wire.SetXattr;
import io.sandstore.wire.StatFs;
import io.sandstore.wire.Unlink;
import io.sandstore.wire.Write;
import java.util.List;
import org.junit.jupiter.api.Test;

/** A tree is copied as it is at one moment, stays so, and goes whole. */
class TreeCopiesTest {

  private final TestNamespace store = new TestNamespace();
  private final Namespace namespace = store.namespace;

  private void mkdir(String path) {
    assertThat(
            store.apply(
                Command.newBuilder()
                    .setMkdir(Mkdir.newBuilder().setLocation(TestNamespace.at(path)))))
        .matches(outcome -> !outcome.hasFault());
  }

  private long file(String path, String data) {
    Create create = Create.newBuilder().setLocation(TestNamespace.at(path)).build();
    long inode = store.apply(Command.newBuilder().setCreate(create)).getAttributes().getInode();
    write(inode, data);
    return inode;
  }

  private void write(long inode, String data) {
    Write write =
        Write.newBuilder().setInode(inode).setInlineData(ByteString.copyFromUtf8(data)).build();
    store.apply(Command.newBuilder().setWrite(write));
  }

  private static Command.Builder copyOf(String path, long bytesMax) {
    return Command.newBuilder()
        .setCopyTree(
            CopyTree.newBuilder().setLocation(TestNamespace.at(path)).setBytesMax(bytesMax));
  }

  private Answer list(long directory) {
    return namespace.ask(
        Query.newBuilder()
            .setReadDirectory(
                ReadDirectory.newBuilder()
                    .setLocation(Location.newBuilder().setBase(directory))
                    .setContents(true))
            .build());
  }

  private void reapAll() {
    while (namespace.anyOrphanUnusedSince(Long.MAX_VALUE - 1)) {
      ReapOrphans op = ReapOrphans.newBuilder().setUnusedSinceMs(Long.MAX_VALUE - 1).build();
      store.apply(Command.newBuilder().setReapOrphans(op));
    }
  }

  @Test
  void aCopyStaysAsItWasAndGoesWithoutATrace() {
    mkdir("/a");
    mkdir("/a/b");
    long file = file("/a/b/f", "before");
    store.apply(
        Command.newBuilder()
            .setLink(
                Link.newBuilder()
                    .setFrom(TestNamespace.at("/a/b/f"))
                    .setTo(TestNamespace.at("/a/g"))));
    store.apply(
        Command.newBuilder()
            .setLink(
                Link.newBuilder()
                    .setFrom(TestNamespace.at("/a/b/f"))
                    .setTo(TestNamespace.at("/out"))));
    store.apply(
        Command.newBuilder()
            .setSetXattr(
                SetXattr.newBuilder()
                    .setLocation(TestNamespace.at("/a/b/f"))
                    .setName("trusted.t")
                    .setValue(ByteString.copyFromUtf8("value"))));
    List<DirectoryEntry> before = list(2).getEntriesList();
    final long bytes = namespace.bytes();

    long copy = store.apply(copyOf("/", 1 << 20)).getAttributes().getInode();
    write(file, "AFTER");
    store.apply(
        Command.newBuilder().setUnlink(Unlink.newBuilder().setLocation(TestNamespace.at("/a/g"))));
    store.apply(
        Command.newBuilder()
            .setRename(
                Rename.newBuilder()
                    .setFrom(TestNamespace.at("/a/b"))
                    .setTo(TestNamespace.at("/moved"))));

    DirectoryEntry a = list(copy).getEntries(0);
    assertThat(a.getName()).isEqualTo("a");
    List<DirectoryEntry> copied = list(a.getAttributes().getInode()).getEntriesList();
    assertThat(copied).hasSize(2);
    for (int i = 0; i < 2; i++) {
      DirectoryEntry.Builder same = copied.get(i).toBuilder();
      same.getAttributesBuilder().setInode(before.get(i).getAttributes().getInode());
      assertThat(same.build()).isEqualTo(before.get(i));
    }
    assertThat(copied.get(1).getXattrs(0).getValue().toStringUtf8()).isEqualTo("value");
    assertThat(copied.get(1).getExtents(0).getBlock())
        .isEqualTo(before.get(1).getExtents(0).getBlock());

    reapAll();
    assertThat(list(copy).getFault().getErrno()).isEqualTo(Errno.ESTALE);
    assertThat(namespace.bytes()).isLessThan(bytes + 500); // what was written since
    assertThat(list(1).getEntriesList()).extracting(DirectoryEntry::getName).contains("moved");
  }

  @Test
  void aPartOfACopyDoesNotPassForTheWhole() {
    mkdir("/many");
    for (int i = 0; i < 5000; i++) {
      store.apply(
          Command.newBuilder()
              .setCreate(Create.newBuilder().setLocation(TestNamespace.at("/many/f" + i))));
    }
    long copy = store.apply(copyOf("/many", 4 << 20)).getAttributes().getInode();
    assertThat(list(copy).getMore()).isTrue();
    store.apply(
        Command.newBuilder()
            .setReapOrphans(ReapOrphans.newBuilder().setUnusedSinceMs(Long.MAX_VALUE - 1)));
    store.apply(Command.newBuilder().setRetainOrphans(RetainOrphans.newBuilder().addInodes(copy)));
    assertThat(namespace.orphansAmong(List.of(copy))).isEmpty();
    assertThat(list(copy).getFault().getErrno()).isEqualTo(Errno.ESTALE);
    reapAll();
    Query stats = Query.newBuilder().setStatFs(StatFs.getDefaultInstance()).build();
    assertThat(namespace.ask(stats).getStats().getDirectories()).isEqualTo(2);
  }

  @Test
  void directoriesAreCountedOnceWhereverAStepEnds() {
    Query stats = Query.newBuilder().setStatFs(StatFs.getDefaultInstance()).build();
    for (int i = 0; i < 4097; i++) {
      store.apply(
          Command.newBuilder()
              .setCreate(Create.newBuilder().setLocation(TestNamespace.at("/f" + i))));
      if (i >= 4092) {
        store.apply(copyOf("/", 4 << 20));
        reapAll();
        assertThat(namespace.ask(stats).getStats().getDirectories()).isEqualTo(1);
      }
    }
  }

  @Test
  void whatIsTooLargeOrNotForEverybodyLeavesNothing() {
    file("/f", "data");
    assertThat(store.apply(copyOf("/", 10)).getFault().getErrno()).isEqualTo(Errno.E2BIG);
    assertThat(store.apply(copyOf("/f", 1 << 20)).getFault().getErrno()).isEqualTo(Errno.ENOTDIR);
    Command.Builder stranger =
        copyOf("/", 1 << 20).setCredentials(Credentials.newBuilder().setUid(1000).setGid(1000));
    assertThat(store.apply(stranger).getFault().getErrno()).isEqualTo(Errno.EPERM);
    assertThat(namespace.anyOrphanUnusedSince(Long.MAX_VALUE)).isFalse();
  }

  @Test
  void onlyRootLetsGoOfACopy() {
    mkdir("/a");
    long copy = store.apply(copyOf("/", 1 << 20)).getAttributes().getInode();
    Command.Builder rmdir =
        Command.newBuilder()
            .setRmdir(Rmdir.newBuilder().setLocation(Location.newBuilder().setBase(copy)));
    Credentials stranger = Credentials.newBuilder().setUid(1000).setGid(1000).build();
    assertThat(store.apply(rmdir.clone().setCredentials(stranger)).getFault().getErrno())
        .isEqualTo(Errno.EPERM);
    assertThat(namespace.anyOrphanUnusedSince(1)).isFalse();
    assertThat(store.apply(rmdir).hasFault()).isFalse();
    assertThat(namespace.anyOrphanUnusedSince(1)).isTrue();
  }
}
