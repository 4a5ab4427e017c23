package io.sandstore.namespace;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.google.protobuf.TextFormat;
import io.sandstore.namespace.internal.state.Accounts;
import io.sandstore.namespace.internal.state.LinkedFiles;
import io.sandstore.namespace.internal.state.Sessions;
import io.sandstore.replication.StateMachine;
import io.sandstore.wire.Account;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Ask;
import io.sandstore.wire.Batch;
import io.sandstore.wire.Command;
import io.sandstore.wire.Credentials;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.Query;
import io.sandstore.wire.SetAccount;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Users whose programs say whatever the protocol can. Requests are in protobuf's text form. */
class AccountsTest {

  /** Each way to change the file of a number; OWN is another one, in /eve. */
  private static final List<String> CHANGES =
      List.of(
          "write { inode: FILE inline_data: 'x' }",
          "allocate { inode: FILE length: 1 how: PUNCH }",
          "set_attributes { inode: FILE size: 0 }",
          "set_attributes { inode: FILE now_atime: true now_mtime: true }",
          "set_xattr { inode: FILE name: 'user.a' }",
          "copy_range { source: OWN target: FILE length: 1 }",
          "link { inode: FILE to { path: '/eve/linked' } }",
          "publish { inode: FILE to { path: '/eve/published' } }");

  private TestNamespace store = new TestNamespace();
  private long home;
  private long own;

  static Account.Builder user(String name, String role) {
    Account.Builder account = Account.newBuilder().setName(name);
    account.getUserBuilder().setRole(role).setCapabilityKey(ByteString.copyFrom(new byte[32]));
    return account;
  }

  static Command.Builder add(Account.Builder account) {
    return Command.newBuilder().setSetAccount(SetAccount.newBuilder().setAccount(account));
  }

  private static Credentials of(String user) {
    return Credentials.newBuilder().setUser(user).setItself(true).build();
  }

  private long admin(String text, Object... values) throws IOException {
    Outcome outcome =
        store.apply(TextFormat.parse(text.formatted(values), Command.class).toBuilder());
    assertThat(outcome.getFault().getMessage()).isEmpty();
    return outcome.getAttributes().getInode();
  }

  private Outcome as(String user, String text, Object... values) throws IOException {
    Command command = TextFormat.parse(text.formatted(values), Command.class);
    return store.apply(command.toBuilder().setCredentials(of(user)));
  }

  private Errno eve(String text, Object... values) throws IOException {
    return as("eve", text, values).getFault().getErrno();
  }

  private Errno eveAsks(String text, Object... values) throws IOException {
    Query query = TextFormat.parse(text.formatted(values), Query.class);
    Ask ask = Ask.newBuilder().setQuery(query).setCredentials(of("eve")).build();
    return store.namespace.ask(ask).getFault().getErrno();
  }

  private Answer accounts(String text) throws IOException {
    return store.namespace.ask(TextFormat.parse("get_accounts {" + text + "}", Query.class));
  }

  private long directory(String path, int mode) throws IOException {
    return admin("mkdir { location { path: '%s' } mode: %d }", path, mode);
  }

  private long file(String path, int mode) throws IOException {
    return admin("publish { to { path: '%s' } mode: %d data: 'bytes' }", path, mode);
  }

  private void assertUse(long file, Errno reading, Errno changing) throws IOException {
    assertThat(eveAsks("layout { inode: %d length: 1 }", file)).isEqualTo(reading);
    assertThat(eveAsks("lookup { inode: %d mask: 4 }", file)).isEqualTo(reading);
    assertThat(eve("copy_range { source: %d target: %d length: 1 }", file, own)).isEqualTo(reading);
    for (String change : CHANGES) {
      String text = change.replace("FILE", "" + file).replace("OWN", "" + own);
      assertThat(eve(text)).as(text).isEqualTo(changing);
    }
  }

  @BeforeEach
  void know() throws IOException {
    store.apply(add(user("eve", "user")));
    home = directory("/eve", 0777);
    own = file("/eve/own", 0666);
  }

  @Test
  void theNumberOfAFileIsWorthNoMoreThanItsPath() throws IOException {
    assertUse(file("/secret", 0600), Errno.EACCES, Errno.EACCES);
    assertUse(file("/public", 0644), Errno.OK, Errno.EACCES);
    directory("/private", 0700);
    long below = directory("/private/below", 0777);
    assertUse(file("/private/below/file", 0666), Errno.EACCES, Errno.EACCES);
    assertThat(eveAsks("read_directory { location { base: %d } }", below)).isEqualTo(Errno.EACCES);
    assertThat(eve("unlink { location { base: %d path: 'file' } }", below)).isEqualTo(Errno.EACCES);
    assertUse(file("/common", 0666), Errno.OK, Errno.OK);
  }

  @Test
  void whoMadeAFileWithoutBitsWritesIt() throws IOException {
    long made = as("eve", "create { location { path: '/eve/new' } }").getAttributes().getInode();
    assertThat(eve("write { inode: %d inline_data: 'x' }", made)).isEqualTo(Errno.OK);
  }

  @Test
  void whatABackupCopiedIsNobodysToRead() throws IOException {
    directory("/private", 0700);
    directory("/private/below", 0777);
    file("/private/below/file", 0666);
    long copy = admin("copy_tree { location { path: '/private/below' } bytes_max: 99999 }");
    assertThat(eveAsks("read_directory { location { base: %d } }", copy)).isEqualTo(Errno.EACCES);
    assertUse(copy + 1, Errno.EACCES, Errno.EACCES);
  }

  @Test
  void theNearestTreeCountsAndNothingOutsideOfAll() throws IOException {
    final long data = directory("/data", 0777);
    final long inbox = directory("/data/inbox", 0777);
    directory("/other", 0777);
    Account.Builder eve = user("eve", "user");
    eve.getUserBuilder().addTreesBuilder().setDirectory(home).setWrites(true);
    eve.getUserBuilder().addTreesBuilder().setDirectory(data);
    eve.getUserBuilder().addTreesBuilder().setDirectory(inbox).setWrites(true);
    store.apply(add(eve));

    assertUse(file("/other/file", 0666), Errno.EACCES, Errno.EACCES);
    assertUse(file("/data/file", 0666), Errno.OK, Errno.EACCES);
    assertThat(eve("symlink { location { path: '/eve/out' } target: '../other' }"))
        .isEqualTo(Errno.OK);
    assertThat(
            List.of(
                eveAsks("read_directory { location { path: '/' } }"),
                eveAsks("lookup { location { path: '/eve/out/file' } }"),
                eve("mkdir { location { path: '/data/new' } }"),
                eve("create { location { path: '/data/file' } truncate: true }"),
                eve("link { from { path: '/data/file' } to { path: '/eve/file' } }"),
                eve("rename { from { path: '/data/file' } to { path: '/eve/file' } }")))
        .containsOnly(Errno.EACCES);
    assertUse(file("/data/inbox/file", 0666), Errno.OK, Errno.OK);
  }

  @Test
  void aSessionIsItsUsersAlone() throws IOException {
    store.apply(add(user("ann", "user")));
    long anns = as("ann", "open_session { nonce: 7 }").getValue();
    assertThat(as("eve", "open_session { nonce: 7 }").getValue()).isNotEqualTo(anns);
    String first = "session: %d sequence: 1 mkdir { location { path: '/eve/%s' } }";
    assertThat(eve(first, anns, "forged")).isEqualTo(Errno.EACCES);
    assertThat(as("ann", first, anns, "true").getAttributes().getUid()).isEqualTo(1_000_002);
    assertThat(eve(first, anns, "overheard")).isEqualTo(Errno.EACCES);
  }

  @Test
  void aGroupCountsUntilItIsRevoked() throws IOException {
    admin("set_account { account { name: 'lab' group { gid: 50 } } }");
    Account.Builder eve = user("eve", "user");
    eve.getUserBuilder().addGroups("lab");
    store.apply(add(eve));
    long file = admin("create { location { path: '/labs' } mode: 040 gid: 50 }");
    assertUse(file, Errno.OK, Errno.EACCES);
    admin("set_account { account { name: 'lab' group {} } revoke: true }");
    admin("set_account { account { name: 'lab' group { gid: 50 } } }");
    assertUse(file, Errno.EACCES, Errno.EACCES);
  }

  @Test
  void whoComesUnderTheNameOfOneWhoWentHasNothingOfThatOnes() throws IOException {
    admin("set_account { account { name: 'k' owner: 'eve' key {} } }");
    long hers =
        as("eve", "create { location { path: '/eve/a' } mode: 0600 }").getAttributes().getInode();
    admin("set_account { account { name: 'eve' user {} } revoke: true }");
    assertUse(own, Errno.EACCES, Errno.EACCES);
    store.apply(add(user("eve", "user")));
    assertUse(hers, Errno.EACCES, Errno.EACCES);
    assertThat(accounts("like { key {} } following: true").getAccountsList()).isEmpty();
  }

  @Test
  void secretsAreLeftOutUnlessTheyAreAskedFor() throws IOException {
    admin(
        "set_account { account { name: 't' owner: 'eve' token { hash: '%s' } } }", "h".repeat(32));
    String token = "like { name: 't' token {} }";
    assertThat(accounts(token + " secrets: true").toString()).contains("hash", "capability_key");
    assertThat(accounts(token).toString()).contains("eve").doesNotContain("hash", "capability_key");
  }

  @Test
  void asManyAsThereMayBeAreInASnapshotAndMakeRoomWhenRevoked() throws IOException {
    as("eve", "open_session { nonce: 7 }");
    admin("allocate_blocks { count: 10 }");
    eve("write { inode: %d extents { block: 5 length: 1 where: 1 } }", own);
    eve("link { inode: %d to { path: '/eve/again' } }", own);
    for (int i = 1; i < Accounts.ACCOUNTS_MAX; i++) {
      assertThat(store.apply(add(user("u" + i, "reader"))).hasFault()).isFalse();
    }
    assertThat(store.apply(add(user("more", "user"))).getFault().getErrno())
        .isEqualTo(Errno.ENOSPC);
    admin("set_account { account { name: 'u1' user {} } revoke: true }");
    assertThat(store.apply(add(user("more", "user"))).hasFault()).isFalse();

    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try (StateMachine.Frozen frozen = store.namespace.freeze()) {
      frozen.writeTo(bytes);
    }
    Namespace other = TestNamespace.empty();
    other.restore(new ByteArrayInputStream(bytes.toByteArray()));
    assertThat(other.state.accounts.all.live).isEqualTo(store.namespace.state.accounts.all.live);
    assertThat(other.state.blocks.spent.contains(5)).isTrue();
    assertThat(other.state.linked.names.live).containsEntry(new LinkedFiles.In(own, home), 2);
    assertThat(other.state.accounts.chosen).isEqualTo(Accounts.ACCOUNTS_MAX + 1);
    assertThat(other.state.sessions.sessions.live)
        .isEqualTo(store.namespace.state.sessions.sessions.live);
  }

  /** Returns the uid of a new user after other accounts were given the next three IDs. */
  private static int assignedAfterExplicitIds(FeatureLevel level) throws IOException {
    Namespace namespace = TestNamespace.empty(FeatureLevel.newest(), level);
    Account.Builder revoked = user("revoked", "user");
    revoked.getUserBuilder().setUid(1_000_001);
    Account.Builder explicit = user("explicit", "user");
    explicit.getUserBuilder().setUid(1_000_002).setGid(1_500_000_000);
    Account.Builder group = Account.newBuilder().setName("group");
    group.getGroupBuilder().setGid(1_000_003);
    Batch batch =
        Batch.newBuilder()
            .setTimeMs(1)
            .addCommands(add(revoked))
            .addCommands(add(explicit))
            .addCommands(add(group))
            .addCommands(
                Command.newBuilder()
                    .setSetAccount(SetAccount.newBuilder().setAccount(revoked).setRevoke(true)))
            .addCommands(add(user("new", "user")))
            .build();
    assertThat(namespace.apply(1, batch)).noneMatch(Outcome::hasFault);
    return namespace
        .state
        .accounts
        .find(Account.KindCase.USER, "new")
        .orElseThrow()
        .getUser()
        .getUid();
  }

  @Test
  void assignedIdSkipsTheOwnersOfRestoredFiles() {
    TestTrees trees = new TestTrees();
    trees.ok(
        TestTrees.mkdir("/restored"),
        TestTrees.set("/restored", "uid: 1000001 gid: 1000003"),
        add(user("new", "user")).build());
    Account added = trees.state.accounts.find(Account.KindCase.USER, "new").orElseThrow();
    assertThat(added.getUser().getUid()).isEqualTo(1_000_004);
  }

  @Test
  void assignedIdSkipsExplicitIdsButOldLogsReplayUnchanged() throws IOException {
    assertThat(assignedAfterExplicitIds(FeatureLevel.RELEASE_0_3)).isEqualTo(1_000_004);
    assertThat(assignedAfterExplicitIds(FeatureLevel.ACCOUNTS)).isEqualTo(1_000_001);
  }

  @Test
  void aFileIsWhereItsNamesAreNotWhereItWasMade() throws IOException {
    directory("/private", 0700);
    long file = file("/private/first", 0644);
    admin("link { from { path: '/private/first' } to { path: '/shown' } }");
    admin("rename { from { path: '/private/first' } to { path: '/private/second' } }");
    assertUse(file, Errno.OK, Errno.EACCES);
    admin("rename { from { path: '/shown' } to { path: '/still' } }");
    admin("unlink { location { path: '/still' } }");
    assertUse(file, Errno.EACCES, Errno.EACCES);
    admin("unlink { location { path: '/private/second' } }");
    assertUse(file, Errno.EACCES, Errno.EACCES); // nor when it has none
    admin("reap_orphans { unused_since_ms: %d }", Long.MAX_VALUE - 1);
    assertThat(store.namespace.state.linked.names.live).isEmpty();
  }

  @Test
  void aBlockThatWasCollectedIsNotNamedAgain() throws IOException {
    admin("allocate_blocks { count: 10 }");
    String write = "write { inode: %d extents { block: 5 length: 1 where: 1 } }";
    assertThat(eve(write, own)).isEqualTo(Errno.OK);
    eve("set_attributes { inode: %d size: 0 }", own);
    assertThat(eve(write, own)).isEqualTo(Errno.EINVAL);
    admin("raise_block_floor { floor: 6 }");
    assertThat(store.namespace.state.blocks.spent.bitmaps.live).isEmpty();
  }

  @ParameterizedTest
  @CsvSource({"RELEASE_0_4, 256", "RELEASE_0_5, 2048"})
  void aUserHasAShareOfTheSessions(FeatureLevel level, int limit) throws IOException {
    store = new TestNamespace(level);
    know();
    for (int i = 1; i <= limit; i++) {
      assertThat(eve("open_session { nonce: %d }", i)).isEqualTo(Errno.OK);
    }
    assertThat(eve("open_session { nonce: 9999 }")).isEqualTo(Errno.EAGAIN);
    admin("open_session { nonce: 9999 }");
    store.namespace.apply(9999, Batch.newBuilder().setElapsedMs(Sessions.IDLE_MS).build());
    assertThat(eve("open_session { nonce: 9999 }")).isEqualTo(Errno.OK);
  }
}
