package io.sandstore.namespace;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.TextFormat;
import io.sandstore.namespace.Namespace.Piece;
import io.sandstore.namespace.internal.fault.Reason;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.namespace.internal.table.Limits;
import io.sandstore.wire.Command;
import io.sandstore.wire.Credentials;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Fault;
import io.sandstore.wire.Outcome;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** The commands {@code Compound} and {@code ReserveInodes}, written in protobuf's text format. */
class CompoundCommandsTest {

  private static final String BLOCK = "block { block: 1 length: 10 where: 1 }";

  private TestNamespace test = new TestNamespace();
  private Credentials caller = Credentials.getDefaultInstance();
  private long directory;
  private long session;
  private long sequence;
  private long first;

  @BeforeEach
  void prepare() throws IOException {
    admin("allocate_blocks { count: 9 }");
    directory = admin("mkdir { location { path: '/d' } mode: 0777 }").getAttributes().getInode();
    openSession(1);
    first = reserve(10).getValue();
  }

  private Outcome admin(String text) throws IOException {
    return test.apply(TextFormat.parse(text, Command.class).toBuilder());
  }

  private void openSession(long nonce) throws IOException {
    session = 0;
    session = send("open_session { nonce: " + nonce + " }").getValue();
  }

  private Outcome send(String text) throws IOException {
    Command.Builder command = TextFormat.parse(text, Command.class).toBuilder();
    return test.apply(
        command
            .setCredentials(caller)
            .setSession(session)
            .setSequence(session == 0 ? 0 : ++sequence));
  }

  private Outcome reserve(int count) throws IOException {
    return send("reserve_inodes { count: " + count + " }");
  }

  private Outcome compound(String... parts) throws IOException {
    return send("compound { " + String.join(" ", parts) + " }");
  }

  private String at(String name) {
    return "{ base: %d path: '%s' }".formatted(directory, name);
  }

  private String create(String name, long inode) {
    return "steps { inode: %d create { location %s mode: 0644 exclusive: true } }"
        .formatted(inode, at(name));
  }

  private String unlink(String name, long inode) {
    return "steps { inode: %d unlink { location %s } }".formatted(inode, at(name));
  }

  private String rename(String from, long inode, String to, long replaced) {
    return "steps { inode: %d replaced: %d rename { from %s to %s } }"
        .formatted(inode, replaced, at(from), at(to));
  }

  private static String write(long inode, int offset, int length) {
    return "steps { write { inode: %d append: true } block_offset: %d block_length: %d }"
        .formatted(inode, offset, length);
  }

  private List<String> names() {
    return test.namespace.state.tree.dentries.all().keySet().stream()
        .filter(entry -> entry.parent() == directory)
        .map(Keys.Dentry::name)
        .toList();
  }

  private List<Long> blocks() {
    return test.namespace.blocksAfter(0, 100);
  }

  private static void assertApplied(Outcome outcome, int steps, Errno stopped) {
    assertThat(outcome.getFault().getErrno()).isEqualTo(Errno.OK);
    assertThat(outcome.getStepFault().getErrno()).isEqualTo(stopped);
    assertThat(outcome.getValue()).isEqualTo(steps);
  }

  private static void assertRejected(Outcome outcome, Errno errno) {
    assertThat(outcome.getFault().getErrno()).isEqualTo(errno);
  }

  private Outcome openJournal(long ended) throws IOException {
    return send("reserve_inodes { count: 5 for_journal: true ends_journal: %d }".formatted(ended));
  }

  private static String numbered(int number, String step) {
    return step.replace("steps {", "steps { number: " + number);
  }

  @Test
  void journalAppliesEachStepOnceInAnySessionUntilItEnds() throws IOException {
    long row = openJournal(0).getValue();
    String created = "journal: " + row + " " + numbered(1, create("a", row));
    assertApplied(compound(created, numbered(2, create("a", row + 1))), 1, Errno.EEXIST);
    openSession(2);
    assertApplied(compound(created, numbered(2, create("b", row + 1))), 2, Errno.OK);
    assertApplied(compound(created, numbered(3, create("c", row + 1))), 1, Errno.ESTALE);
    assertThat(names()).containsExactly("a", "b");

    openJournal(row);
    assertRejected(compound(created), Errno.ENOENT);
  }

  @Test
  void stepsStopAtTheFirstRefusalAndARetryHasTheSameOutcome() throws IOException {
    String[] steps = {create("a", first), create("a", first + 1), create("b", first + 2)};
    Outcome outcome = compound(steps);
    assertApplied(outcome, 1, Errno.EEXIST);
    sequence--;
    assertThat(compound(steps)).isEqualTo(outcome);
    assertThat(names()).containsExactly("a");
  }

  @Test
  void stepIsRefusedIfANameHasAnotherFile() throws IOException {
    compound(create("a", first), create("b", first + 1));
    assertApplied(compound(unlink("a", first + 1)), 0, Errno.ESTALE);
    assertApplied(compound(rename("a", first + 1, "c", 0)), 0, Errno.ESTALE);
    assertApplied(compound(rename("a", first, "b", 0)), 0, Errno.ESTALE);
    assertApplied(compound(rename("a", first, "c", first + 1)), 0, Errno.ESTALE);
    assertThat(names()).containsExactly("a", "b");
    assertApplied(compound(rename("a", first, "b", first + 1), unlink("b", first)), 2, Errno.OK);
  }

  @Test
  void preconditionIsCheckedFromLevelEleven() throws IOException {
    String stale = "steps { write { inode: %d inline_data: 'x' } precondition { size: 1 } }";
    assertApplied(compound(create("a", first), stale.formatted(first)), 1, Errno.ESTALE);

    test = new TestNamespace(FeatureLevel.RELEASE_0_3);
    prepare();
    assertApplied(compound(create("a", first), stale.formatted(first)), 2, Errno.OK);
  }

  @Test
  void publishedFileGetsItsAccessTimeFromLevelEleven() throws IOException {
    String step = "steps { publish { to { path: '/d/a' } } atime_ms: 7 atime_ns: %d }";
    var file = compound(step.formatted(8)).getSteps(0).getAttributes();
    assertThat(file.getAtimeMs()).isEqualTo(7);
    assertThat(file.getAtimeNs()).isEqualTo(8);
    assertThat(compound(step.formatted(1_000_000)).getSteps(0).getAttributes().getAtimeNs())
        .isEqualTo(999_999);

    test = new TestNamespace(FeatureLevel.RELEASE_0_3);
    prepare();
    file = compound(step.formatted(8)).getSteps(0).getAttributes();
    assertThat(file.getAtimeMs()).isEqualTo(file.getCtimeMs());
    assertThat(file.getAtimeNs()).isZero();
  }

  @Test
  void reservedNumberIsUsedOnceInAscendingOrderByItsSession() throws IOException {
    long next = admin("create { location { path: '/plain' } }").getAttributes().getInode();
    assertThat(next).isEqualTo(first + 10);
    assertApplied(compound(create("a", first + 5), unlink("a", first + 5)), 2, Errno.OK);
    for (long inode : List.of(directory, first + 4, first + 5, next, next + 1)) {
      assertApplied(compound(create("b", inode)), 0, Errno.ESTALE);
    }
    long owner = session;
    openSession(2);
    assertApplied(compound(create("b", first + 6)), 0, Errno.ESTALE);
    session = owner;
    assertApplied(compound(create("b", first + 6)), 1, Errno.OK);
    assertThat(reserve(1).getValue()).isEqualTo(next + 1);
    assertApplied(compound(create("c", first + 7)), 0, Errno.ESTALE);
  }

  @Test
  void reservationSurvivesASnapshot() throws IOException {
    compound(create("a", first));
    long row = openJournal(0).getValue();
    String journaled = "journal: " + row + " " + numbered(1, create("journaled", row));
    compound(journaled);
    ByteArrayOutputStream snapshot = new ByteArrayOutputStream();
    try (var frozen = test.namespace.freeze()) {
      frozen.writeTo(snapshot);
    }
    long digest = test.namespace.digest();
    test = new TestNamespace();
    test.namespace.restore(new ByteArrayInputStream(snapshot.toByteArray()));

    assertThat(test.namespace.digest()).isEqualTo(digest);
    assertApplied(compound(create("b", first)), 0, Errno.ESTALE);
    assertApplied(compound(create("b", first + 9)), 1, Errno.OK);
    assertApplied(compound(journaled), 1, Errno.OK);
    assertThat(reserve(1).getValue()).isEqualTo(first + 15);
  }

  @Test
  void stepIsDatedAtMostTenSecondsBackAndNeverAhead() throws IOException {
    compound(create("a", first));
    List<Long> ages = new ArrayList<>();
    for (long age : List.of(-1L, 0L, 10_000L, 10_001L)) {
      long timeMs = test.namespace.dateMs() + 1 - age;
      Outcome outcome =
          compound(
              "steps { time_ms: %d set_attributes { inode: %d mode: 1 } }"
                  .formatted(timeMs, first));
      ages.add(test.namespace.dateMs() - outcome.getAttributes().getCtimeMs());
    }
    assertThat(ages).containsExactly(0L, 0L, 10_000L, 10_000L);
  }

  @Test
  void stepsAndReservedNumbersAreBounded() throws IOException {
    assertRejected(reserve(0), Errno.EINVAL);
    assertRejected(reserve(4097), Errno.EINVAL);
    long last = reserve(4096).getValue() + 4095;
    String[] steps = new String[513];
    for (int i = 0; i < steps.length; i++) {
      steps[i] = create("file" + i, last - 511 + i);
    }
    assertRejected(compound(), Errno.EINVAL);
    assertRejected(compound(steps), Errno.EINVAL);
    assertThat(names()).isEmpty();
    assertApplied(compound(List.of(steps).subList(0, 512).toArray(String[]::new)), 512, Errno.OK);
    assertApplied(compound(steps[512]), 0, Errno.ESTALE);
  }

  @Test
  void sharedBlockIsFreedWithItsLastFileAndCannotBeNamedAgain() throws IOException {
    long second = first + 1;
    compound(
        BLOCK, create("a", first), write(first, 0, 3), create("b", second), write(second, 3, 7));
    assertThat(test.namespace.piecesFrom(0, 0, 9))
        .containsExactly(new Piece(first, 0, 3, 1, 0), new Piece(second, 0, 7, 1, 3));
    admin("set_attributes { inode: %d size: 0 }".formatted(first));
    compound(unlink("b", second));
    assertThat(blocks()).as("while the unlinked file may be open").containsExactly(1L);
    admin("reap_orphans { unused_since_ms: %d }".formatted(test.namespace.ageMs() + 1));
    assertThat(blocks()).isEmpty();
    assertRejected(compound(BLOCK, write(first, 0, 3)), Errno.EINVAL);
  }

  @Test
  void blockIsFreedIfNoWriteWasApplied() throws IOException {
    assertApplied(compound(BLOCK, write(first, 0, 10)), 0, Errno.ESTALE);
    assertThat(blocks()).isEmpty();
  }

  @Test
  void writeMustLieWithinTheBlock() throws IOException {
    compound(create("a", first));
    assertRejected(compound(write(first, 0, 1)), Errno.EINVAL);
    assertRejected(compound(BLOCK, write(first, 1, 10)), Errno.EINVAL);
    assertApplied(compound(BLOCK, write(first, 9, 1)), 1, Errno.OK);
  }

  private static String publish(String path, int offset, int length, String more) {
    return "steps { publish { to { path: '%s' } mode: 0644 %s } block_offset: %d block_length: %d }"
        .formatted(path, more, offset, length);
  }

  private static List<Errno> errnos(Outcome outcome) {
    return outcome.getStepsList().stream().map(step -> step.getFault().getErrno()).toList();
  }

  @Test
  void eachPublishSucceedsOrFailsAloneAndARetryHasTheSameOutcomes() throws IOException {
    String[] steps = {
      BLOCK,
      publish("/d/a", 0, 3, ""),
      publish("/d/a", 3, 1, "expected {}"),
      publish("/missing/b", 4, 1, ""),
      publish("/d/empty", 0, 0, ""),
      publish("/d/c", 5, 5, "")
    };
    Outcome outcome = compound(steps);
    assertThat(errnos(outcome))
        .containsExactly(Errno.OK, Errno.EEXIST, Errno.ENOENT, Errno.OK, Errno.OK);
    assertThat(names()).containsExactly("a", "c", "empty");
    assertThat(test.namespace.piecesFrom(0, 0, 9))
        .containsExactly(
            new Piece(outcome.getSteps(0).getAttributes().getInode(), 0, 3, 1, 0),
            new Piece(outcome.getSteps(4).getAttributes().getInode(), 0, 5, 1, 5));
    sequence--;
    assertThat(compound(steps)).isEqualTo(outcome);
  }

  @Test
  void inlineDataBecomesOneBlockOrNoneIfNoStepUsesIt() throws IOException {
    compound("data: 'abc'", publish("/missing/a", 0, 3, ""));
    assertThat(blocks()).isEmpty();
    compound("data: 'abc'", publish("/d/a", 0, 1, ""), publish("/d/b", 1, 2, ""));
    assertThat(blocks()).hasSize(1);
    assertThat(test.namespace.piecesFrom(0, 0, 9)).hasSize(2);
  }

  @Test
  void publishesAreNotMixedAndStayWithinTheirData() throws IOException {
    String most = "data: '%s'".formatted("x".repeat(Limits.INLINE_BYTES_MAX));
    String file = publish("/d/a", 0, 1, "");
    assertRejected(compound(BLOCK, file, create("b", first)), Errno.EINVAL);
    assertRejected(compound(BLOCK, create("b", first), file), Errno.EINVAL);
    assertRejected(compound(publish("/d/a", 0, 0, "inode: 1")), Errno.EINVAL);
    assertRejected(compound(BLOCK, publish("/d/a", 0, 1, "data: 'x'")), Errno.EINVAL);
    assertRejected(compound(BLOCK, "data: 'x'", file), Errno.EINVAL);
    assertRejected(compound("data: 'x'", publish("/d/a", 1, 1, "")), Errno.EINVAL);
    assertRejected(compound(most.replaceFirst("x", "xx"), file), Errno.EINVAL);
    assertThat(errnos(compound(most, file))).containsExactly(Errno.OK);
  }

  @Test
  void publishNeedsThePermissionsOfItsCaller() throws IOException {
    test.apply(AccountsTest.add(AccountsTest.user("eve", "user")));
    admin("mkdir { location { path: '/roots' } mode: 0755 }");
    caller = Credentials.newBuilder().setUser("eve").setItself(true).build();
    openSession(2);
    Outcome outcome = compound(BLOCK, publish("/roots/a", 0, 1, ""), publish("/d/a", 1, 1, ""));
    assertThat(errnos(outcome)).containsExactly(Errno.EACCES, Errno.OK);
    assertThat(outcome.getSteps(1).getAttributes().getUid()).isEqualTo(1_000_001);
  }

  @Test
  void usersStepsAreCheckedLikeCommands() throws IOException {
    compound(create("roots", first));
    test.apply(AccountsTest.add(AccountsTest.user("eve", "user")));
    caller = Credentials.newBuilder().setUser("eve").setItself(true).build();
    assertRejected(compound(create("a", first + 1)), Errno.EACCES); // another's session
    openSession(2);
    long own = reserve(5).getValue();

    Outcome outcome = compound(BLOCK, create("a", own), write(own, 0, 3), write(first, 3, 7));
    assertApplied(outcome, 2, Errno.EACCES);
    assertThat(outcome.getAttributes().getUid()).isEqualTo(1_000_001);
    assertApplied(
        compound("steps { write { inode: %d inline_data: 'x' } }".formatted(first)),
        0,
        Errno.EACCES);
    assertApplied(
        compound("steps { set_attributes { inode: %d uid: 0 } }".formatted(own)), 0, Errno.EPERM);
    admin("set_attributes { inode: %d mode: 0755 }".formatted(directory));
    assertApplied(compound(create("b", own + 1)), 0, Errno.EACCES);
    assertApplied(compound(unlink("a", own)), 0, Errno.EACCES);
    assertThat(test.namespace.attributesOf(first).getSize()).isZero();
  }

  /** Otherwise a release that rewords a message would compute another state. */
  @Test
  void refusalOfAStepIsStoredInItsFixedWording() throws IOException {
    test = new TestNamespace(FeatureLevel.RELEASE_0_3);
    prepare();
    assertThat(storedRefusalOfChown().getMessage()).startsWith("only root gives");
  }

  @Test
  void refusalOfAStepIsStoredAsACodeFromLevel11() throws IOException {
    Fault stored = storedRefusalOfChown();
    assertThat(Reason.ROOT_ONLY_CHOWN.is(stored)).isTrue();
    assertThat(stored.getMessage()).isEmpty();
  }

  private Fault storedRefusalOfChown() throws IOException {
    compound(create("a", first));
    caller = Credentials.newBuilder().setUid(7).build();
    String chown = "steps { set_attributes { inode: %d uid: 7 } }".formatted(first);
    Outcome outcome = compound(chown);
    Outcome stored =
        Outcome.parseFrom(
            test.namespace.state.sessions.outcomes.get(new Keys.Request(session, sequence)));
    sequence--;
    assertThat(compound(chown)).isEqualTo(outcome);
    return stored.getStepFault();
  }
}
