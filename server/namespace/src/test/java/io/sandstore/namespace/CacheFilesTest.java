package io.sandstore.namespace;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.sandstore.namespace.internal.state.ClusterTime;
import io.sandstore.namespace.internal.state.DateJumps;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.wire.Account;
import io.sandstore.wire.Batch;
import io.sandstore.wire.Command;
import io.sandstore.wire.Create;
import io.sandstore.wire.Credentials;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Evict;
import io.sandstore.wire.Link;
import io.sandstore.wire.Location;
import io.sandstore.wire.Lookup;
import io.sandstore.wire.Mkdir;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.Query;
import io.sandstore.wire.ReapOrphans;
import io.sandstore.wire.Rename;
import io.sandstore.wire.RetainOrphans;
import io.sandstore.wire.SetAccount;
import io.sandstore.wire.SetAttributes;
import io.sandstore.wire.SetXattr;
import io.sandstore.wire.Unlink;
import io.sandstore.wire.Write;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** What may leave a cache, and that nothing else does. */
class CacheFilesTest {

  private Namespace namespace = empty(FeatureLevel.CACHE);

  private static Namespace empty(FeatureLevel level) {
    Namespace namespace = TestNamespace.empty(FeatureLevel.newest(), level);
    namespace.apply(1, Batch.newBuilder().setTimeMs(1_000_000).build());
    return namespace;
  }

  private static Location at(String path) {
    return Location.newBuilder().setPath(path).build();
  }

  private Outcome apply(Command.Builder command) {
    return later(0, command);
  }

  private Outcome later(long ms, Command.Builder command) {
    Batch batch =
        Batch.newBuilder()
            .setTimeMs(namespace.dateMs() + ms)
            .setElapsedMs(ms)
            .addCommands(command)
            .build();
    return namespace.apply(2, batch).getFirst();
  }

  private long create(String path, int bytes) {
    long inode =
        apply(Command.newBuilder().setCreate(Create.newBuilder().setLocation(at(path))))
            .getAttributes()
            .getInode();
    apply(
        Command.newBuilder()
            .setWrite(
                Write.newBuilder()
                    .setInode(inode)
                    .setInlineData(ByteString.copyFrom(new byte[bytes]))));
    return inode;
  }

  private void mkdir(String path) {
    apply(Command.newBuilder().setMkdir(Mkdir.newBuilder().setLocation(at(path))));
  }

  private void mark(String path, String value) {
    SetXattr.Builder op =
        SetXattr.newBuilder()
            .setLocation(at(path))
            .setName(CacheFiles.MARK)
            .setValue(ByteString.copyFromUtf8(value));
    assertThat(apply(Command.newBuilder().setSetXattr(op)).hasFault()).isFalse();
  }

  private Outcome as(int uid, Command.Builder command) {
    return apply(command.setCredentials(Credentials.newBuilder().setUid(uid).setGid(uid)));
  }

  private void mkdirAs(int uid, String path) {
    Mkdir.Builder op = Mkdir.newBuilder().setLocation(at(path)).setMode(0777);
    assertThat(as(uid, Command.newBuilder().setMkdir(op)).hasFault()).isFalse();
  }

  private Outcome markAs(int uid, String path) {
    return as(
        uid,
        Command.newBuilder()
            .setSetXattr(SetXattr.newBuilder().setLocation(at(path)).setName(CacheFiles.MARK)));
  }

  private List<CacheFiles.CacheFile> files(int look) {
    List<CacheFiles.CacheFile> files = new ArrayList<>();
    Optional<CacheFiles.Position> next = Optional.of(CacheFiles.Position.BEGIN);
    while (next.isPresent()) {
      CacheFiles.Page page = namespace.cacheFiles(next.get(), look);
      files.addAll(page.files());
      next = page.next();
    }
    return files;
  }

  private List<String> names() {
    return files(1000).stream().map(CacheFiles.CacheFile::name).toList();
  }

  private CacheFiles.CacheFile file(String name) {
    return files(1000).stream().filter(f -> f.name().equals(name)).findFirst().orElseThrow();
  }

  private static Command.Builder evict(boolean expired, Evict.Entry entry) {
    return Command.newBuilder().setEvict(Evict.newBuilder().addEntries(entry).setExpired(expired));
  }

  private boolean isThere(String path) {
    return !namespace
        .ask(Query.newBuilder().setLookup(Lookup.newBuilder().setLocation(at(path))).build())
        .hasFault();
  }

  @Test
  void theNearestMarkCounts() {
    mkdir("/c");
    mkdir("/c/d");
    mkdir("/c/kept");
    create("/plain", 1);
    create("/c/d/below", 1);
    create("/c/kept/not", 1);
    create("/c/pinned", 1);
    create("/c/timed", 1);
    create("/own", 1);
    mark("/c", "");
    mark("/c/kept", "off");
    mark("/c/pinned", "pin");
    mark("/c/timed", "ttl=60");
    mark("/own", "ttl=5");
    assertThat(names()).containsExactlyInAnyOrder("below", "timed", "own");
    assertThat(files(1)).isEqualTo(files(1000));
    assertThat(file("timed").ttlMs()).isEqualTo(60_000);
    apply(
        Command.newBuilder()
            .setRename(Rename.newBuilder().setFrom(at("/plain")).setTo(at("/c/plain"))));
    assertThat(names()).as("what moves there is of it").contains("plain");
  }

  @ParameterizedTest
  @ValueSource(strings = {"pin", "off", "ttl=", "ttl=-1", "ttl=0", "ttl=9999999999999999", "pni"})
  void whatIsNotUnderstoodKeepsAFile(String value) {
    create("/f", 1);
    mark("/f", value);
    assertThat(names()).isEmpty();
  }

  @Test
  void whatWasChosenGoesAndSaysHowMuchThatWas() {
    long inode = create("/f", 100);
    mark("/f", "");
    Outcome outcome = apply(evict(false, file("f").entry(false)));
    assertThat(outcome.getValue()).isEqualTo(1);
    assertThat(outcome.getEvictedBytes()).isEqualTo(100);
    assertThat(isThere("/f")).isFalse();
    apply(Command.newBuilder().setReapOrphans(ReapOrphans.newBuilder().setUnusedSinceMs(1)));
    assertThat(namespace.attributesOf(inode).getInode()).as("at once").isZero();
    assertThat(namespace.hasCache()).as("its mark went with it").isFalse();
  }

  @Test
  void whatIsOpenGoesAsUnlinkedFilesDo() {
    long inode = create("/f", 100);
    mark("/f", "");
    apply(evict(false, file("f").entry(true)));
    assertThat(isThere("/f")).isFalse();
    apply(Command.newBuilder().setReapOrphans(ReapOrphans.newBuilder().setUnusedSinceMs(1)));
    assertThat(namespace.attributesOf(inode).getSize()).isEqualTo(100);
  }

  /** Somebody says so between the command and the one that reaps. */
  @Test
  void whoeverSaysInTimeThatItIsOpenKeepsIt() {
    long inode = create("/f", 100);
    mark("/f", "");
    apply(evict(false, file("f").entry(false)));
    apply(Command.newBuilder().setRetainOrphans(RetainOrphans.newBuilder().addInodes(inode)));
    apply(Command.newBuilder().setReapOrphans(ReapOrphans.newBuilder().setUnusedSinceMs(1)));
    assertThat(namespace.attributesOf(inode).getSize()).isEqualTo(100);
  }

  /** Each of these happened after the choice and before the command. */
  @Test
  void whatIsNotAsItWasChosenStays() {
    long inode = create("/f", 100);
    mark("/f", "");
    Evict.Entry chosen = file("f").entry(false);
    mark("/f", "pin");
    stays(chosen.toBuilder().setCtimeMs(namespace.attributesOf(inode).getCtimeMs()).build());
    SetXattr.Builder unmark =
        SetXattr.newBuilder().setLocation(at("/f")).setName(CacheFiles.MARK).setRemove(true);
    apply(Command.newBuilder().setSetXattr(unmark));
    stays(chosen);
    mark("/f", "");
    stays(chosen.toBuilder().setSize(99).build());
    stays(chosen.toBuilder().setCtimeMs(chosen.getCtimeMs() - 1).build());
    apply(Command.newBuilder().setLink(Link.newBuilder().setFrom(at("/f")).setTo(at("/second"))));
    stays(chosen);
    apply(Command.newBuilder().setUnlink(Unlink.newBuilder().setLocation(at("/f"))));
    create("/f", 100);
    mark("/f", "");
    stays(chosen); // another file under that name
  }

  private void stays(Evict.Entry chosen) {
    assertThat(apply(evict(false, chosen)).getValue()).isZero();
    assertThat(isThere("/f")).isTrue();
  }

  @Test
  void aTimeIsOverWhenTheClusterSaysSo() {
    create("/f", 1);
    mark("/f", "ttl=60");
    Evict.Entry chosen = file("f").entry(false);
    assertThat(later(59_999, evict(true, chosen)).getValue()).isZero();
    assertThat(later(1, evict(true, chosen)).getValue()).isEqualTo(1);
  }

  @Test
  void directoriesOutsideCachesAreSkippedUnlessAFileMayBeMarked() {
    mkdir("/data");
    mkdir("/c");
    create("/c/f", 1);
    mark("/c", "ttl=60");
    for (int i = 0; i < 256; i++) {
      create("/data/" + i, 1);
    }
    for (int i = 1; i < 256; i++) {
      mark("/data/" + i, "pin");
    }
    assertThat(namespace.cacheFiles(CacheFiles.Position.BEGIN, 3).files()).hasSize(1);
    assertThat(files(1)).hasSize(1);

    mark("/data/7", "ttl=60");
    assertThat(names()).containsExactly("7", "f");
    mark("/data/0", "pin"); // one more mark than is checked
    assertThat(names()).containsExactly("7", "f");
  }

  @Test
  void marksComeBackWithASnapshot() throws Exception {
    mkdir("/c");
    create("/c/f", 1);
    mark("/c", "ttl=60");
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    namespace.freeze().writeTo(out);
    Namespace other = empty(FeatureLevel.CACHE);
    other.restore(new ByteArrayInputStream(out.toByteArray()));
    assertThat(other.hasCache()).isTrue();
    assertThat(other.cacheFiles(CacheFiles.Position.BEGIN, 10).files()).isEqualTo(files(10));
    assertThat(other.bytes()).isEqualTo(namespace.bytes());
  }

  @Test
  void belowTheLevelNothingIsEvicted() {
    Namespace older = empty(FeatureLevel.LOCKS);
    Evict.Entry entry = Evict.Entry.newBuilder().setDirectory(1).setName("f").setInode(2).build();
    Command command = evict(false, entry).build();
    assertThat(older.admission().tooEarly(command)).isPresent();
    assertThat(
            older
                .apply(2, Batch.newBuilder().addCommands(command).build())
                .getFirst()
                .getFault()
                .getErrno())
        .isEqualTo(Errno.EPROTO);
  }

  /** Who may write in a directory must not decide over the files of all others there. */
  @Test
  void onlyItsOwnerMarksADirectory() {
    mkdirAs(0, "/d");
    apply(setMode("/d", 0777));
    create("/d/f", 10);
    assertThat(markAs(5, "/d").getFault().getErrno()).isEqualTo(Errno.EPERM);
    assertThat(names()).isEmpty();
    assertThat(markAs(0, "/d").hasFault()).isFalse();
    assertThat(names()).containsExactly("f");
  }

  /** They could not remove what is in there either. */
  @Test
  void aMarkReachesNoDirectoriesOfOthersUnlessItIsRoots() {
    mkdirAs(0, "/d");
    apply(setMode("/d", 0777));
    mkdirAs(5, "/d/mine");
    mkdirAs(5, "/d/mine/too");
    apply(setMode("/d/mine", 0777));
    mkdirAs(6, "/d/mine/theirs");
    create("/d/mine/too/a", 10);
    create("/d/mine/theirs/b", 10);
    assertThat(markAs(5, "/d/mine").hasFault()).isFalse();
    assertThat(names()).containsExactly("a");
    assertThat(markAs(0, "/d").hasFault()).isFalse();
    assertThat(names()).containsExactlyInAnyOrder("a", "b");
  }

  private void chown(String path, int uid, int gid) {
    SetAttributes.Builder op = SetAttributes.newBuilder().setLocation(at(path));
    apply(Command.newBuilder().setSetAttributes(op.setUid(uid).setGid(gid)));
  }

  private void directory(String path, int uid, int mode) {
    mkdir(path);
    chown(path, uid, uid);
    apply(setMode(path, mode));
  }

  /** A directory /u of user 5, marked as a cache, with a file of root in it. */
  private void cacheOfUser() {
    directory("/u", 5, 0755);
    create("/u/f", 1);
    assertThat(markAs(5, "/u").hasFault()).isFalse();
    assertThat(names()).containsExactly("f");
  }

  @ParameterizedTest
  @ValueSource(strings = {"pin", "off", "unknown"})
  void pinCoversSubdirectoriesOfEveryOwner(String pin) {
    directory("/c", 0, 0755);
    directory("/c/keep", 5, 0755);
    directory("/c/keep/roots", 0, 0755);
    directory("/c/keep/others", 6, 0755);
    create("/c/keep/roots/a", 1);
    create("/c/keep/others/b", 1);
    create("/c/control", 1);
    mark("/c", "ttl=2");
    mark("/c/keep", pin);
    assertThat(names()).containsExactly("control");
  }

  @Test
  void nearerMarkWithoutRightsStillExtendsTheTtl() {
    directory("/c", 0, 0755);
    directory("/c/long", 5, 0755);
    directory("/c/long/roots", 0, 0755);
    create("/c/long/roots/f", 1);
    mark("/c", "ttl=2");
    mark("/c/long", "ttl=600");
    assertThat(file("f").ttlMs()).isEqualTo(600_000);
    mark("/c/long", "");
    assertThat(file("f").ttlMs()).isZero();
  }

  @ParameterizedTest
  @CsvSource({"755,false", "775,false", "757,false", "777,true", "1777,true"})
  void markOnAFileNeedsWritePermissionOnItsDirectory(String mode, boolean evicted) {
    directory("/d", 0, Integer.parseInt(mode, 8));
    create("/d/f", 1);
    chown("/d/f", 5, 0);
    apply(setMode("/d/f", 0644));
    assertThat(markAs(5, "/d/f").hasFault()).isFalse();
    assertThat(names()).hasSize(evicted ? 1 : 0);
  }

  @ParameterizedTest
  @CsvSource({"/p,700", "/p/u,555", "/p/u,655", "/p/u/sub,555"})
  void markStopsWhereRemovalIsDenied(String path, String mode) {
    directory("/p", 0, 0755);
    directory("/p/u", 5, 0755);
    directory("/p/u/sub", 5, 0755);
    String file = (path.endsWith("sub") ? path : "/p/u") + "/f";
    create(file, 1);
    mark("/p/u", "");
    assertThat(names()).containsExactly("f");
    apply(setMode(path, Integer.parseInt(mode, 8)));
    Unlink.Builder unlink = Unlink.newBuilder().setLocation(at(file));
    assertThat(as(5, Command.newBuilder().setUnlink(unlink)).getFault().getErrno())
        .isEqualTo(Errno.EACCES);
    assertThat(names()).isEmpty();
  }

  private void setUser(Account.User.Builder user) {
    user.setUid(5).setGid(5).setCapabilityKey(ByteString.copyFrom(new byte[32]));
    setAccount(Account.newBuilder().setName("uma").setUser(user));
  }

  private void setAccount(Account.Builder account) {
    SetAccount.Builder op = SetAccount.newBuilder().setAccount(account);
    assertThat(apply(Command.newBuilder().setSetAccount(op)).hasFault()).isFalse();
  }

  @Test
  void markOfAnAccountIsLimitedByItsRoleAndTrees() {
    namespace = empty(FeatureLevel.newest());
    cacheOfUser();
    Account.Grant.Builder tree = Account.Grant.newBuilder().setDirectory(Inode.ROOT);
    setUser(Account.User.newBuilder().setRole("reader"));
    assertThat(names()).isEmpty();
    setUser(Account.User.newBuilder().setRole("user").addTrees(tree));
    assertThat(names()).isEmpty();
    setUser(Account.User.newBuilder().setRole("user").addTrees(tree.setWrites(true)));
    assertThat(names()).containsExactly("f");
  }

  @ParameterizedTest
  @CsvSource({"RELEASE_0_5,1", "RELEASE_0_6,0"})
  void markEndsWithItsAccountFromLevel13(FeatureLevel level, int evictable) {
    namespace = empty(level);
    cacheOfUser();
    setUser(Account.User.newBuilder().setRole("user"));
    Account.Builder uma =
        Account.newBuilder().setName("uma").setUser(Account.User.getDefaultInstance());
    apply(
        Command.newBuilder()
            .setSetAccount(SetAccount.newBuilder().setAccount(uma).setRevoke(true)));
    assertThat(names()).hasSize(evictable);
    setUser(Account.User.newBuilder().setRole("user"));
    assertThat(names()).containsExactly("f");
  }

  @Test
  void markOfAnAccountUsesItsGroups() {
    namespace = empty(FeatureLevel.newest());
    directory("/d", 9, 0770);
    create("/d/f", 1);
    chown("/d/f", 5, 5);
    mark("/d/f", "");
    setAccount(Account.newBuilder().setName("team").setGroup(Account.Group.newBuilder().setGid(9)));
    setUser(Account.User.newBuilder().setRole("user"));
    assertThat(names()).isEmpty();
    setUser(Account.User.newBuilder().setRole("user").addGroups("team"));
    assertThat(names()).containsExactly("f");
  }

  @Test
  void markOfAUserDoesNotGainTheRightsOfANewOwner() {
    namespace = empty(FeatureLevel.newest());
    cacheOfUser();
    chown("/u", 5, 6);
    assertThat(names()).as("only the group changed").containsExactly("f");
    chown("/u", 0, 0);
    assertThat(names()).isEmpty();
    mark("/u", "");
    chown("/u", 6, 6);
    assertThat(names()).as("root set the mark").containsExactly("f");
  }

  /** Moves the primary's clock, and lets it stay there until the date follows. */
  private void jumpBy(long ms) {
    long to = namespace.dateMs() + ms;
    for (long elapsed : new long[] {0, ClusterTime.CONFIRM_MS}) {
      namespace.apply(2, Batch.newBuilder().setTimeMs(to + elapsed).setElapsedMs(elapsed).build());
    }
  }

  @Test
  void timeSkippedByAClockJumpExtendsTheTtlOfEarlierFiles() throws Exception {
    mark("/", "ttl=60");
    create("/before", 1);
    jumpBy(500_000);
    create("/after", 1);
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    namespace.freeze().writeTo(out);
    namespace = empty(FeatureLevel.CACHE);
    namespace.restore(new ByteArrayInputStream(out.toByteArray()));
    assertThat(file("before").ttlMs()).isEqualTo(560_000);
    assertThat(file("after").ttlMs()).isEqualTo(60_000);
    jumpBy(-500_000);
    assertThat(file("before").ttlMs()).isBetween(60_000L, 60_000 + ClusterTime.CONFIRM_MS);
  }

  @Test
  void onlyTheLatestClockJumpsAreRecorded() {
    mark("/", "ttl=60");
    create("/f", 1);
    for (int i = 0; i <= DateJumps.JUMPS_MAX; i++) {
      jumpBy(100_000);
    }
    assertThat(file("f").ttlMs()).isEqualTo(60_000 + DateJumps.JUMPS_MAX * 100_000L);
  }

  /** Release 0.2.0 ignores this pin, and its replicas must reach the same state. */
  @ParameterizedTest
  @CsvSource({"ACCOUNTS,1", "RELEASE_0_3,0"})
  void pinSetAfterTheChoiceIsCheckedFromLevel10(FeatureLevel level, long evicted) {
    namespace = empty(level);
    directory("/c", 0, 0755);
    directory("/c/keep", 5, 0755);
    directory("/c/keep/sub", 0, 0755);
    create("/c/keep/sub/f", 1);
    mark("/c", "");
    Evict.Entry chosen = file("f").entry(false);
    mark("/c/keep", "pin");
    assertThat(apply(evict(false, chosen)).getValue()).isEqualTo(evicted);
  }

  private static Command.Builder setMode(String path, int mode) {
    return Command.newBuilder()
        .setSetAttributes(SetAttributes.newBuilder().setLocation(at(path)).setMode(mode));
  }
}
