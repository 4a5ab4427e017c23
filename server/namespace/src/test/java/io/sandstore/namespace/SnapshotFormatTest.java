package io.sandstore.namespace;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import com.google.protobuf.TextFormat;
import io.sandstore.block.HolderMask;
import io.sandstore.namespace.internal.checkpoint.NamespaceFrame;
import io.sandstore.namespace.internal.state.Access;
import io.sandstore.namespace.internal.state.Usage;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.wire.Batch;
import io.sandstore.wire.Command;
import io.sandstore.wire.Configuration;
import io.sandstore.wire.Create;
import io.sandstore.wire.CreateUnnamed;
import io.sandstore.wire.Errno;
import io.sandstore.wire.FileType;
import io.sandstore.wire.Link;
import io.sandstore.wire.Location;
import io.sandstore.wire.MakeNode;
import io.sandstore.wire.Member;
import io.sandstore.wire.Mkdir;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.SetAttributes;
import io.sandstore.wire.SetXattr;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The namespace in a snapshot: every version is read, by one thread and by two. */
class SnapshotFormatTest {

  /** In front of the first frame. */
  private static final int HEAD = 2;

  private static Namespace empty(boolean two) {
    NamespaceModelTest.Memory blocks = new NamespaceModelTest.Memory();
    Namespace namespace =
        two
            ? new Namespace(
                blocks,
                new HolderMask(),
                FeatureLevel.newest(),
                FeatureLevel.BEFORE_LEVELS,
                Optional.of(task -> new Thread(task).start()))
            : new Namespace(blocks, new HolderMask());
    namespace.configure(
        Configuration.newBuilder()
            .addMembers(Member.newBuilder().setId(7).setName("n"))
            .addMembers(Member.newBuilder().setId(8).setName("m").setSlot(1))
            .build());
    return namespace;
  }

  private static byte[] fixture(int version) throws IOException {
    return fixture("namespace-v" + version);
  }

  private static byte[] fixture(String name) throws IOException {
    try (InputStream in = SnapshotFormatTest.class.getResourceAsStream("/formats/" + name)) {
      return in.readAllBytes();
    }
  }

  private static byte[] written(Namespace namespace) throws IOException {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    try (var frozen = namespace.freeze()) {
      frozen.writeTo(out);
    }
    return out.toByteArray();
  }

  private static Namespace read(byte[] bytes, boolean two) throws IOException {
    Namespace namespace = empty(two);
    namespace.restore(new ByteArrayInputStream(bytes));
    return namespace;
  }

  @ParameterizedTest
  @ValueSource(ints = {2, 3})
  void everyVersionIsRead(int version) throws IOException {
    Namespace namespace = read(fixture(version), false);
    assertThat(namespace.state.tree.dentries.all().keySet())
        .containsExactly(
            new Keys.Dentry(1, "d"),
            new Keys.Dentry(1, "link"),
            new Keys.Dentry(2, "file-1"),
            new Keys.Dentry(2, "größe-日本"));
    assertThat(namespace.state.tree.inodes.get(2L))
        .isEqualTo(
            new Inode(
                2,
                FileType.DIRECTORY,
                0755,
                1000,
                100,
                0,
                2,
                1_700_000_000_000L,
                1_700_000_005_000L,
                1_700_000_005_000L,
                1,
                "",
                0,
                0,
                0));
    assertThat(namespace.state.tree.inodes.get(4L).mtimeMs()).isEqualTo(-1);
    assertThat(namespace.state.tree.inodes.get(4L).uid()).isEqualTo(-1);
    assertThat(namespace.state.tree.inodes.get(6L).target()).isEqualTo("d/file-1");
    assertThat(namespace.state.extents.runs.all().keySet())
        .containsExactly(
            new Keys.Offset(4, 0),
            new Keys.Offset(4, 1000),
            new Keys.Offset(4, 1006),
            new Keys.Offset(4, 1 << 20));
    assertThat(namespace.state.blocks.blocks.get(3L)).isEqualTo(new Keys.Block(4096, 2, 3));
    assertThat(namespace.underReplicatedCount()).isEqualTo(1);
    assertThat(namespace.state.orphans.live.keySet()).containsExactly(5L);
    assertThat(namespace.state.sessions.sessions.live.keySet()).containsExactly(1L);
    assertThat(namespace.state.sessions.outcomes.live.keySet())
        .containsExactly(new Keys.Request(1, 1));
    assertThat(namespace.state.tree.directories).isEqualTo(2);
    assertThat(namespace.state.blocks.floor).isEqualTo(6);
  }

  @Test
  void atLevelZeroEveryVersionIsWrittenAsRelease010WroteIt() throws IOException {
    assertThat(written(read(fixture(2), false))).isEqualTo(fixture(2));
    // Release 0.2.0 wrote version 3 at level 0.
    assertThat(written(read(fixture(3), false))).isEqualTo(fixture(2));
    assertThat(read(fixture(2), false).digest()).isEqualTo(read(fixture(3), true).digest());
  }

  @Test
  void anEarlierVersionIsWrittenAsVersionThreeOnceTheLevelHasRisen() throws IOException {
    Namespace namespace = read(fixture(2), false);
    namespace.state.level = FeatureLevel.MERGE;
    assertThat(written(namespace)).isEqualTo(fixture("namespace-v3-level"));
  }

  /** Written at level 2; else as version 3. */
  @Test
  void theFeatureLevelIsReadAndWritten() throws IOException {
    byte[] fixture = fixture("namespace-v3-level");
    Namespace namespace = read(fixture, false);
    assertThat(namespace.level()).isEqualTo(FeatureLevel.MERGE);
    assertThat(written(namespace)).isEqualTo(fixture);
    assertThat(namespace.digest()).isNotEqualTo(read(fixture(3), false).digest());
  }

  /** What {@code formats/namespace-v4} holds: something of everything that came with POSIX. */
  private static Namespace ofPosix() {
    Namespace namespace =
        new Namespace(
            new NamespaceModelTest.Memory(),
            new HolderMask(),
            FeatureLevel.POSIX,
            FeatureLevel.POSIX,
            Optional.empty());
    namespace.configure(empty(false).configuration());
    ByteString value = ByteString.copyFromUtf8("value");
    Batch batch =
        Batch.newBuilder()
            .setTimeMs(1_700_000_000_000L)
            .addCommands(Command.newBuilder().setMkdir(Mkdir.newBuilder().setLocation(at("d"))))
            .addCommands(
                Command.newBuilder().setCreate(Create.newBuilder().setLocation(at("\uff5a"))))
            .addCommands(
                Command.newBuilder().setCreate(Create.newBuilder().setLocation(at("\ud835\udcb3"))))
            .addCommands(
                Command.newBuilder()
                    .setMakeNode(
                        MakeNode.newBuilder()
                            .setLocation(at("null"))
                            .setType(FileType.CHARACTER_DEVICE)
                            .setDevice(259)))
            .addCommands(
                Command.newBuilder()
                    .setMakeNode(
                        MakeNode.newBuilder().setLocation(at("pipe")).setType(FileType.FIFO)))
            .addCommands(
                Command.newBuilder()
                    .setCreateUnnamed(CreateUnnamed.newBuilder().setDirectory(at("d"))))
            .addCommands(
                Command.newBuilder().setLink(Link.newBuilder().setInode(3).setTo(at("d/same"))))
            .addCommands(
                Command.newBuilder()
                    .setSetXattr(
                        SetXattr.newBuilder().setInode(2).setName("trusted.t").setValue(value)))
            .addCommands(
                Command.newBuilder()
                    .setSetXattr(
                        SetXattr.newBuilder().setInode(3).setName("user.größe").setValue(value)))
            .addCommands(
                Command.newBuilder()
                    .setSetAttributes(
                        SetAttributes.newBuilder()
                            .setInode(3)
                            .setAtimeMs(-5)
                            .setAtimeNs(1)
                            .setMtimeMs(1_600_000_000_000L)
                            .setMtimeNs(999_999)))
            .build();
    assertThat(namespace.apply(1, batch)).noneMatch(Outcome::hasFault);
    return namespace;
  }

  private static Location at(String path) {
    return Location.newBuilder().setPath(path).build();
  }

  @Test
  void whatCameWithPosixIsWrittenAsVersionFour() throws IOException {
    assertThat(written(ofPosix())).isEqualTo(fixture(4));
  }

  /** Written at the level of POSIX: version 3 of that release knows nothing of what is in it. */
  @Test
  void whatCameWithPosixIsReadAndWritten() throws IOException {
    for (boolean two : new boolean[] {false, true}) {
      Namespace namespace = read(fixture(4), two);
      assertThat(namespace.level()).isEqualTo(FeatureLevel.POSIX);
      assertThat(namespace.state.tree.dentries.all().keySet())
          .containsExactly(
              new Keys.Dentry(1, "d"),
              new Keys.Dentry(1, "null"),
              new Keys.Dentry(1, "pipe"),
              new Keys.Dentry(1, "\uff5a"),
              new Keys.Dentry(1, "\ud835\udcb3"),
              new Keys.Dentry(2, "same"));
      assertThat(namespace.state.tree.dentries.get(new Keys.Dentry(2, "same"))).isEqualTo(3L);
      Inode file = namespace.state.tree.inodes.get(3L);
      assertThat(file.links()).isEqualTo(2);
      assertThat(file.atimeMs()).isEqualTo(-5);
      assertThat(file.atimeNs()).isEqualTo(1);
      assertThat(file.mtimeNs()).isEqualTo(999_999);
      assertThat(namespace.state.tree.inodes.get(5L).type()).isEqualTo(FileType.CHARACTER_DEVICE);
      assertThat(namespace.state.tree.inodes.get(5L).device()).isEqualTo(259);
      assertThat(namespace.state.xattrs.values.all().keySet())
          .containsExactly(new Keys.Xattr(2, "trusted.t"), new Keys.Xattr(3, "user.größe"));
      assertThat(namespace.state.xattrs.get(file, "user.größe", Access.unchecked()).toStringUtf8())
          .isEqualTo("value");
      assertThat(namespace.state.orphans.live.keySet()).containsExactly(7L);
      assertThat(written(namespace)).isEqualTo(fixture(4));
    }
  }

  /** The state in the fixture: a session has reserved inodes 2 to 9 and has used 2 and 3. */
  private static Namespace withReservation() throws IOException {
    Namespace namespace = TestNamespace.empty(FeatureLevel.RELEASE_0_3, FeatureLevel.RELEASE_0_3);
    String batch =
        """
        time_ms: 1700000000000
        commands { open_session { nonce: 5 } }
        commands { allocate_blocks { count: 1 } }
        commands { session: 1 sequence: 1 reserve_inodes { count: 8 } }
        commands { session: 1 sequence: 2 compound {
          block { block: 1 length: 7 where: 1 }
          steps { inode: 2 create { location { base: 1 path: 'a' } exclusive: true } }
          steps { inode: 3 create { location { base: 1 path: 'b' } exclusive: true } }
          steps { write { inode: 2 } block_length: 3 }
          steps { write { inode: 3 } block_offset: 3 block_length: 4 }
          steps { inode: 3 unlink { location { base: 1 path: 'a' } } }
        } }
        """;
    assertThat(namespace.apply(1, TextFormat.parse(batch, Batch.class)))
        .noneMatch(Outcome::hasFault);
    return namespace;
  }

  @Test
  void reservationAndSharedBlockAreReadAndWrittenAtLevelTen() throws IOException {
    byte[] fixture = fixture("namespace-v4-reservation");

    for (boolean two : new boolean[] {false, true}) {
      Namespace namespace = read(fixture, two);
      assertThat(namespace.level()).isEqualTo(FeatureLevel.RELEASE_0_3);
      assertThat(namespace.state.sessions.reserved(1)).isEqualTo(new Keys.Reserved(4, 10));
      assertThat(namespace.state.tree.nextInode).isEqualTo(10);
      assertThat(namespace.state.blocks.blocks.get(1L)).isEqualTo(new Keys.Block(7, 2, 1));
      assertThat(written(namespace)).isEqualTo(written(withReservation()));
    }
  }

  private static Namespace withTrees() {
    TestTrees trees = new TestTrees(FeatureLevel.RELEASE_0_3);
    trees.ok(
        TestTrees.mkdir("/a"),
        TestTrees.put("/a/f", "data"),
        TestTrees.put("/a/gone", "x"),
        TestTrees.quota("/a", 100, 10),
        TestTrees.userQuota(7, 50, 0),
        TestTrees.snapshot("/a", "s"),
        TestTrees.unlink("/a/gone"),
        TestTrees.cloneOf("/a", "/w"));
    return trees.namespace;
  }

  @Test
  void snapshotsClonesAndQuotasAreReadAndWrittenAsVersionFive() throws IOException {

    byte[] fixture = fixture("namespace-v5");
    assertThat(written(withTrees())).isEqualTo(fixture);
    TestTrees trees = new TestTrees();
    trees.namespace.restore(new ByteArrayInputStream(fixture));
    assertThat(written(trees.namespace)).isEqualTo(fixture);
    assertThat(trees.usage("/a")).isEqualTo(new Usage(4, 2, 5, 3));
    trees.fails(Errno.EROFS, TestTrees.unlink("/a/.snapshots/s/gone"));
    trees.ok(TestTrees.promote("/w", "/a", false));
  }

  @Test
  void savedRowsBindingsAndArrivalTimesAreReadAndWritten() throws IOException {
    TestTrees trees = new TestTrees(FeatureLevel.RELEASE_0_4);
    trees.ok(
        TestTrees.mkdir("/a"),
        TestTrees.mkdir("/a/d"),
        TestTrees.put("/f", "data"),
        TestTrees.rename("/f", "/a/d/f"),
        TestTrees.quota("/a/d", 5, 0));
    trees.addUser("ann", 7, "/a/d");
    trees.ok(TestTrees.snapshot("/a", "s"), TestTrees.rename("/a/d", "/a/e"));
    trees.ok(
        TestTrees.put("/a/x", "old"),
        TestTrees.xattr("/a/x", "user.a", "1"),
        TestTrees.link("/a/x", "/a/y"),
        TestTrees.snapshot("/a", "t"),
        TestTrees.unlink("/a/y"),
        TestTrees.unlink("/a/x"));
    trees.reap();
    Path file = Path.of("src/test/resources/formats/namespace-v7");
    if (Boolean.getBoolean("formats.write")) {
      Files.write(file, written(trees.namespace), StandardOpenOption.CREATE_NEW);
    }
    byte[] fixture = Files.readAllBytes(file);
    assertThat(written(trees.namespace)).isEqualTo(fixture);

    TestTrees loaded = new TestTrees();
    loaded.namespace.restore(new ByteArrayInputStream(fixture));
    for (String moved : List.of("/a/e", "/a/e/f")) {
      assertThat(loaded.inode(moved).arrivedMs())
          .isEqualTo(trees.inode(moved).ctimeMs())
          .isGreaterThan(trees.inode(moved).mtimeMs());
    }
    assertThat(loaded.state.extents.of(loaded.inode("/a/.snapshots/t/y").id())).hasSize(1);
    loaded.ok(TestTrees.restore("/a", "s"), TestTrees.as("ann", TestTrees.put("/a/d/g", "1")));
    loaded.fails(Errno.EDQUOT, TestTrees.put("/a/d/h", "1"));
  }

  @Test
  void storedSnapshotOfLevel13OutlivesItsDirectory() throws IOException {
    TestTrees trees = new TestTrees(FeatureLevel.RELEASE_0_6);
    Path file = Path.of("src/test/resources/formats/namespace-level13-relocated");
    if (Boolean.getBoolean("formats.write") && Files.notExists(file)) {
      trees.ok(
          TestTrees.mkdir("/t"),
          TestTrees.put("/t/f", "data"),
          TestTrees.command(
              "create_snapshot { directory { path: '/t' } name: 's' purpose: BEFORE_DELETE }"),
          TestTrees.deleteTree("/t"));
      Files.write(file, written(trees.namespace));
    }
    trees.namespace.restore(new ByteArrayInputStream(Files.readAllBytes(file)));
    assertThat(trees.inode("/.snapshots/s").admits(7)).isFalse();
    trees.ok(TestTrees.restore("/", "s"));
    assertThat(trees.inode("/t/f").size()).isEqualTo(4);
  }

  @Test
  void storedUidOfARevokedUserStaysRevoked() throws IOException {
    TestTrees trees = new TestTrees(FeatureLevel.RELEASE_0_6);
    Path file = Path.of("src/test/resources/formats/namespace-level13-revoked");
    if (Boolean.getBoolean("formats.write") && Files.notExists(file)) {
      trees.ok(TestTrees.mkdir("/t"));
      trees.addUser("ann", 7, "/t");
      trees.ok(TestTrees.command("set_account { account { name: 'ann' user {} } revoke: true }"));
      Files.write(file, written(trees.namespace));
    }
    TestTrees loaded = new TestTrees(FeatureLevel.RELEASE_0_6);
    loaded.namespace.restore(new ByteArrayInputStream(Files.readAllBytes(file)));
    assertThat(loaded.state.accounts.revokedUids).containsExactly(7);
  }

  @Test
  void storedCloneOfLevel12KeepsItsMoveTargets() throws IOException {
    TestTrees trees = new TestTrees(FeatureLevel.RELEASE_0_5);
    Path file = Path.of("src/test/resources/formats/namespace-level12-moves");
    if (Boolean.getBoolean("formats.write") && Files.notExists(file)) {
      trees.ok(
          TestTrees.mkdir("/t"),
          TestTrees.put("/t/a", ""),
          TestTrees.set("/t/a", "uid: 7 mode: 0600"),
          TestTrees.put("/t/b", ""),
          TestTrees.set("/t/b", "uid: 8 mode: 0600"),
          TestTrees.command("clone_tree { source { path: '/t' } target { path: '/w' } uid: 9 }"),
          TestTrees.rename("/w/b", "/w/a"));
      Files.write(file, written(trees.namespace));
    }
    trees.namespace.restore(new ByteArrayInputStream(Files.readAllBytes(file)));
    trees.ok(
        TestTrees.put("/w/a", "saved"),
        TestTrees.set("/w/a", "uid: 9 mode: 0600"),
        TestTrees.promote("/w", "/t", false));
    assertThat(trees.inode("/t/a").uid()).isEqualTo(9);
  }

  @Test
  void storedCloneOfLevel12KeepsItsOriginalOwners() throws IOException {
    TestTrees trees = new TestTrees(FeatureLevel.RELEASE_0_5);
    Path file = Path.of("src/test/resources/formats/namespace-level12-owners");
    if (Boolean.getBoolean("formats.write") && Files.notExists(file)) {
      trees.ok(
          TestTrees.mkdir("/t"),
          TestTrees.put("/t/key", ""),
          TestTrees.set("/t/key", "uid: 7 gid: 8 mode: 0600"),
          TestTrees.command("clone_tree { source { path: '/t' } target { path: '/w' } uid: 9 }"));
      Files.write(file, written(trees.namespace));
    }
    trees.namespace.restore(new ByteArrayInputStream(Files.readAllBytes(file)));
    trees.ok(TestTrees.rename("/w/key", "/w/moved"), TestTrees.promote("/w", "/t", false));
    assertThat(trees.inode("/t/moved").uid()).isEqualTo(7);
    assertThat(trees.inode("/t/moved").gid()).isEqualTo(8);
  }

  @Test
  void schedulesReservationsAndUnfinishedStepsAreReadAndWritten() throws IOException {
    TestTrees trees = new TestTrees(FeatureLevel.RELEASE_0_4);
    trees.ok(
        TestTrees.mkdir("/a"),
        TestTrees.mkdir("/q"),
        TestTrees.quota("/q", 1 << 30, 100_000),
        TestTrees.put("/a/!", ""),
        TestTrees.link("/a/!", "/a/z"));
    for (int i = 0; i < 1100; i++) {
      trees.ok(TestTrees.put("/a/" + i, ""));
    }
    trees.ok(
        TestTrees.command(
            "set_schedule { directory { path: '/q' } every_ms: 60000 keep_ms: 600000 }"),
        TestTrees.command("open_session { nonce: 1 }"),
        TestTrees.command(
            "session: 1 sequence: 1 reserve_quota { directory: %d }", trees.inode("/q").id()));
    long clone =
        trees
            .apply(
                TestTrees.command(
                    "clone_tree { source { path: '/a' } target { path: '/w' } in_steps: true }"))
            .getValue();
    Command step = TestTrees.command("continue_clone { root: %d }", clone);
    trees.ok(
        step,
        TestTrees.command("set_quota { directory { path: '/a' } files_max: 5000 in_steps: true }"));
    Path file = Path.of("src/test/resources/formats/namespace-v7-steps");
    if (Boolean.getBoolean("formats.write")) {
      Files.write(file, written(trees.namespace), StandardOpenOption.CREATE_NEW);
    }
    byte[] fixture = Files.readAllBytes(file);
    assertThat(written(trees.namespace)).isEqualTo(fixture);

    TestTrees loaded = new TestTrees();
    loaded.namespace.restore(new ByteArrayInputStream(fixture));
    assertThat(loaded.namespace.digest()).isEqualTo(trees.namespace.digest());
    for (int i = 0; i < 5; i++) {
      loaded.ok(step, TestTrees.command("advance_quotas {}"));
    }
    loaded.ok(TestTrees.command("continue_clone { root: %d target { path: '/w' } }", clone));
    assertThat(loaded.inode("/w/z")).isEqualTo(loaded.inode("/w/!"));
    assertThat(loaded.usage("/a").files()).isEqualTo(1103);
  }

  @Test
  void aSnapshotOfBeforeLevelsHasNone() throws IOException {
    Namespace namespace = read(fixture("namespace-v3-level"), false);
    namespace.restore(new ByteArrayInputStream(fixture(3)));
    assertThat(namespace.level()).isEqualTo(FeatureLevel.BEFORE_LEVELS);
  }

  @Test
  void aSnapshotOfAHigherLevelThanIsKnownIsRefusedWithWhatIsNeeded() throws IOException {
    byte[] fixture = fixture("namespace-v3-level");
    Namespace older =
        new Namespace(
            new NamespaceModelTest.Memory(),
            new HolderMask(),
            FeatureLevel.BASE,
            FeatureLevel.BASE,
            Optional.empty());
    assertThatThrownBy(() -> older.restore(new ByteArrayInputStream(fixture)))
        .isInstanceOf(IOException.class)
        .hasMessage(
            "cannot load the snapshot: this node knows feature levels up to 1, the cluster is at 2: it needs"
                + " release 0.2 or later");
  }

  @Test
  void aLaterVersionIsRefused() throws IOException {
    byte[] later = fixture(3);
    later[1] = 6;
    assertThatThrownBy(() -> read(later, false)).hasMessageContaining("version 6");
  }

  private static Batch creates(int files) {
    Batch.Builder batch = Batch.newBuilder().setTimeMs(5);
    for (int i = 0; i < files; i++) {
      batch.addCommands(
          Command.newBuilder()
              .setCreate(Create.newBuilder().setLocation(Location.newBuilder().setPath("f" + i))));
    }
    return batch.build();
  }

  /** Many frames, a name in them that shares its inode's key, and the same weight as before. */
  @ParameterizedTest
  @EnumSource(names = {"BEFORE_LEVELS", "BASE"})
  void aLargeNamespaceComesBackAsItWas(FeatureLevel level) throws IOException {
    Namespace namespace = empty(false);
    namespace.state.level = level;
    namespace.apply(1, creates(10_000));
    byte[] bytes = written(namespace);
    for (boolean two : new boolean[] {false, true}) {
      Namespace again = read(bytes, two);
      assertThat(again.digest()).isEqualTo(namespace.digest());
      assertThat(again.bytes()).isEqualTo(namespace.bytes());
      Long key = again.state.tree.inodes.last(0L, Long.MAX_VALUE).getKey();
      assertThat(again.state.tree.dentries.all().values()).anyMatch(value -> value == key);
    }
  }

  /** The file around it has checksums; what gets through them must still not be believed. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void whatIsCutShortIsRefused(boolean two) throws IOException {
    Namespace namespace = empty(false);
    namespace.state.level = FeatureLevel.BASE; // the first with frames
    namespace.apply(1, creates(10));
    byte[] whole = written(namespace); // there are no records behind the names
    for (int length = 1; length < whole.length; length++) {
      byte[] part = Arrays.copyOf(whole, length);
      if (length > HEAD) {
        assertThatThrownBy(() -> read(part, two)).as("%d", length).isInstanceOf(IOException.class);
      }
    }
  }

  @Test
  void entriesThatAreMissingOrTooManyAreRefused() throws IOException {
    byte[] whole = fixture(3);
    int inodes = HEAD + 9 + whole[HEAD + 3]; // behind the header's frame
    assertThat(whole[inodes + 4]).isEqualTo((byte) NamespaceFrame.INODES);
    for (int change : new int[] {-1, 1}) {
      byte[] other = whole.clone();
      other[inodes + 8] += (byte) change;
      assertThatThrownBy(() -> read(other, false)).isInstanceOf(IOException.class);
    }
  }
}
