package io.sandstore.namespace;

import static io.sandstore.wire.LockState.LOCK_DELEGATED;
import static io.sandstore.wire.LockState.LOCK_GRANTED;
import static io.sandstore.wire.LockState.LOCK_QUEUED;
import static io.sandstore.wire.LockState.LOCK_REFUSED;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.TextFormat;
import io.sandstore.wire.Batch;
import io.sandstore.wire.Command;
import io.sandstore.wire.Errno;
import io.sandstore.wire.FileLock;
import io.sandstore.wire.LockState;
import io.sandstore.wire.Outcome;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Lock delegations in the replicated state. The files are inodes 2 and 3. */
class LockDelegationCommandsTest {

  private static final String EXCLUSIVE = "delegate_locks { inode: 2 }";
  private static final String SHARED = "delegate_locks { inode: 2 shared: true }";
  private static final String WRITE = "lock_file { inode: 2 owner: 1 length: 1 }";
  private static final String READ = "lock_file { inode: 2 owner: 1 length: 1 shared: true }";
  private static final String WAIT = "lock_file { inode: 2 owner: 1 party: 9 how: WAIT ticket: 1 }";

  private Namespace namespace = TestNamespace.empty();
  private long sequence = 100;

  @BeforeEach
  void createFilesAndSessions() throws IOException {
    apply("create { location { path: '/f' } }");
    apply("create { location { path: '/g' } }");
    for (int nonce = 1; nonce <= 257; nonce++) {
      apply("open_session { nonce: %d }".formatted(nonce));
    }
  }

  private Outcome apply(String text) throws IOException {
    Command command = TextFormat.parse(text, Command.class);
    return namespace.apply(1, Batch.newBuilder().addCommands(command).build()).getFirst();
  }

  private Outcome send(long session, String op) throws IOException {
    return apply("session: %d sequence: %d %s".formatted(session, ++sequence, op));
  }

  private LockState state(long session, String op) throws IOException {
    return send(session, op).getLock();
  }

  private Errno giveBack(long session, long id, String locks) throws IOException {
    return send(session, "return_locks { inode: 2 delegation: %d %s }".formatted(id, locks))
        .getFault()
        .getErrno();
  }

  @Test
  void attemptAgainstADelegationGetsTheFaultOnWhichEarlierReleasesRetry() throws IOException {
    long id = send(1, EXCLUSIVE).getValue();
    Outcome attempt = send(2, READ);
    assertThat(attempt.getLock()).isEqualTo(LOCK_DELEGATED);
    assertThat(attempt.getFault().getErrno()).isEqualTo(Errno.EAGAIN);
    assertThat(state(2, "lock_file { inode: 2 owner: 1 whole: true }")).isEqualTo(LOCK_DELEGATED);
    assertThat(giveBack(1, id, "locks { owner: 7 start: 1 length: 1 }")).isEqualTo(Errno.OK);
    assertThat(state(2, READ)).isEqualTo(LOCK_GRANTED);
    assertThat(state(2, "lock_file { inode: 2 owner: 1 }")).isEqualTo(LOCK_REFUSED);
  }

  @Test
  void sharedDelegationAdmitsOnlySharedLocksAndDelegations() throws IOException {
    assertThat(state(1, SHARED)).isEqualTo(LOCK_GRANTED);
    assertThat(state(2, SHARED)).isEqualTo(LOCK_GRANTED);
    assertThat(state(3, EXCLUSIVE)).isEqualTo(LOCK_REFUSED);
    assertThat(state(3, READ)).isEqualTo(LOCK_GRANTED);
    assertThat(state(3, WRITE)).isEqualTo(LOCK_DELEGATED);
  }

  @Test
  void fileWithAForeignLockOrAWaiterIsNotDelegated() throws IOException {
    send(1, READ);
    assertThat(state(2, EXCLUSIVE)).isEqualTo(LOCK_REFUSED);
    assertThat(state(2, WAIT)).isEqualTo(LOCK_QUEUED);
    assertThat(state(1, SHARED)).isEqualTo(LOCK_REFUSED);
  }

  @Test
  void grantListsTheSessionsLocksAndAReturnReplacesThem() throws IOException {
    send(1, WRITE);
    assertThat(state(1, SHARED)).as("it would not cover the lock").isEqualTo(LOCK_REFUSED);
    Outcome grant = send(1, EXCLUSIVE);
    assertThat(grant.getLocksList())
        .containsExactly(FileLock.newBuilder().setSession(1).setOwner(1).setLength(1).build());
    giveBack(1, grant.getValue(), "");
    assertThat(state(2, WRITE)).isEqualTo(LOCK_GRANTED);
  }

  @Test
  void returnWithoutAnIdKeepsTheSessionsLocks() throws IOException {
    send(1, WRITE);
    send(1, EXCLUSIVE);
    giveBack(1, 0, "");
    assertThat(state(2, READ)).isEqualTo(LOCK_REFUSED);
  }

  @Test
  void lateCommandsDoNotAffectALaterDelegation() throws IOException {
    long first = send(1, EXCLUSIVE).getValue();
    giveBack(1, first, "");
    long second = send(1, EXCLUSIVE).getValue();
    giveBack(1, first, "");
    apply("session: 1 sequence: 5 return_locks { inode: 2 }");
    apply("session: 1 sequence: 6 " + SHARED);
    giveBack(2, second, "");
    assertThat(namespace.leases().delegations(2))
        .extracting(one -> one.id())
        .containsExactly(second);
  }

  @Test
  void returnCannotExceedItsDelegation() throws IOException {
    long id = send(1, SHARED).getValue();
    assertThat(giveBack(1, id, "locks { owner: 1 }")).isEqualTo(Errno.EINVAL);
    assertThat(giveBack(1, id, sharedLocks(33))).isEqualTo(Errno.EINVAL);
    long before = namespace.bytes() - namespace.admission().sessionBytes();
    assertThat(giveBack(1, id, sharedLocks(32))).isEqualTo(Errno.OK);
    assertThat(namespace.bytes() - namespace.admission().sessionBytes())
        .isLessThanOrEqualTo(before);
    id = send(1, EXCLUSIVE).getValue();
    assertThat(giveBack(1, id, "locks { owner: 1 } locks { owner: 2 }")).isEqualTo(Errno.EINVAL);
    giveBack(1, id, sharedLocks(32));
    send(1, "lock_file { inode: 2 owner: 99 shared: true }");
    assertThat(state(1, SHARED)).as("33 locks").isEqualTo(LOCK_REFUSED);
  }

  private static String sharedLocks(int count) {
    return IntStream.rangeClosed(1, count)
        .mapToObj("locks { owner: %d shared: true } "::formatted)
        .collect(Collectors.joining());
  }

  @Test
  void fileHasAtMost256Delegations() throws IOException {
    for (int session = 1; session <= 256; session++) {
      assertThat(state(session, SHARED)).isEqualTo(LOCK_GRANTED);
    }
    assertThat(state(257, SHARED)).isEqualTo(LOCK_REFUSED);
  }

  @Test
  void waiterBehindADelegationGetsItsLockWhenTheSessionExpires() throws IOException {
    send(1, EXCLUSIVE);
    assertThat(state(2, WAIT)).isEqualTo(LOCK_QUEUED);
    CompletableFuture<Boolean> ends =
        namespace.leases().delegationEnds(2, namespace.leases().delegations(2).getFirst());
    assertThat(ends).isNotDone();
    assertThat(namespace.state.locks.isUsedBy(1)).as("it expires like a lock").isTrue();
    apply("close_session { session: 1 nonce: 1 }");
    assertThat(ends).isDone();
    assertThat(namespace.state.locks.isWaiting(2, 2, 1)).isFalse();
    assertThat(state(3, READ)).isEqualTo(LOCK_REFUSED);
  }

  @Test
  void waitThatMayCloseACycleThroughADelegationIsUndecidedUntilTheReturn() throws IOException {
    long id = send(1, EXCLUSIVE).getValue();
    send(2, "lock_file { inode: 3 owner: 2 party: 9 }");
    assertThat(state(2, WAIT)).isEqualTo(LOCK_QUEUED);
    String closing = "lock_file { inode: 3 owner: 2 party: 9 how: WAIT ticket: 1 }";
    assertThat(state(1, closing)).isEqualTo(LOCK_DELEGATED);
    giveBack(1, id, "locks { owner: 1 party: 9 }");
    assertThat(send(1, closing).getFault().getErrno()).isEqualTo(Errno.EDEADLK);
  }

  @Test
  void waitBehindTheDelegationOfAWaitingSessionIsUndecided() throws IOException {
    send(1, EXCLUSIVE);
    send(2, "lock_file { inode: 3 owner: 2 party: 9 }");
    assertThat(state(1, "lock_file { inode: 3 owner: 2 party: 9 how: WAIT ticket: 1 }"))
        .isEqualTo(LOCK_QUEUED);
    assertThat(state(2, WAIT)).isEqualTo(LOCK_DELEGATED);
  }

  @Test
  void snapshotKeepsDelegations() throws IOException {
    namespace = TestNamespace.empty(FeatureLevel.newest(), FeatureLevel.RELEASE_0_4);
    createFilesAndSessions();
    assertThat(state(1, READ)).isEqualTo(LOCK_GRANTED); // The stored grant lists it.
    long id = send(1, SHARED).getValue();
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    try (var frozen = namespace.freeze()) {
      frozen.writeTo(out);
    }
    Path file = Path.of("src/test/resources/formats/namespace-level11-delegation");
    if (Boolean.getBoolean("formats.write")) {
      Files.write(file, out.toByteArray(), StandardOpenOption.CREATE_NEW);
    }
    byte[] fixture = Files.readAllBytes(file);
    assertThat(out.toByteArray()).isEqualTo(fixture);
    long digest = namespace.digest();
    namespace = TestNamespace.empty();
    namespace.restore(new ByteArrayInputStream(fixture));
    assertThat(namespace.digest()).isEqualTo(digest);
    assertThat(state(2, WRITE)).isEqualTo(LOCK_DELEGATED);
    giveBack(1, id, "");
    assertThat(state(2, WRITE)).isEqualTo(LOCK_GRANTED);
  }

  @Test
  void lapsedLocksOfASnapshotAreReclaimed() throws IOException {
    send(1, READ);
    send(1, SHARED);
    apply("expire_locks { unused_since_ms: 1000000 }");
    Path file = Path.of("src/test/resources/formats/namespace-level12-lapsed");
    if (Boolean.getBoolean("formats.write")) {
      try (var frozen = namespace.freeze();
          var out = Files.newOutputStream(file, StandardOpenOption.CREATE_NEW)) {
        frozen.writeTo(out);
      }
    }
    var written = namespace.state.locks.of(2);
    namespace = TestNamespace.empty();
    namespace.restore(new ByteArrayInputStream(Files.readAllBytes(file)));

    assertThat(namespace.state.locks.of(2)).isEqualTo(written);
    assertThat(namespace.leases().delegations(2)).isEmpty();
    apply("open_session { nonce: 1 }");
    assertThat(state(2, WRITE)).isEqualTo(LOCK_DELEGATED);
  }

  @Test
  void levelTenRejectsDelegations() throws IOException {
    namespace = TestNamespace.empty(FeatureLevel.newest(), FeatureLevel.RELEASE_0_3);
    createFilesAndSessions();
    assertThat(send(1, EXCLUSIVE).getFault().getErrno()).isEqualTo(Errno.EPROTO);
  }
}
