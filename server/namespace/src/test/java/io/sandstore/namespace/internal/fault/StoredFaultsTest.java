package io.sandstore.namespace.internal.fault;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.sandstore.namespace.FeatureLevel;
import io.sandstore.namespace.Namespace;
import io.sandstore.namespace.TestNamespace;
import io.sandstore.namespace.internal.fault.StoredFaults.Template;
import io.sandstore.namespace.internal.fault.StoredFaults.Wording;
import io.sandstore.replication.StateMachine;
import io.sandstore.wire.Batch;
import io.sandstore.wire.Command;
import io.sandstore.wire.Create;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Fault;
import io.sandstore.wire.Location;
import io.sandstore.wire.OpenSession;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.RaiseLevel;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Rewording an error message must not change the replicated state. */
class StoredFaultsTest {
  private static final Path FORMATS = Path.of("src/test/resources/formats");

  private static Outcome fault(Errno errno, String message) {
    return Outcome.newBuilder()
        .setFault(Fault.newBuilder().setErrno(errno).setMessage(message))
        .build();
  }

  private static Outcome apply(Namespace namespace, long index, Command.Builder command) {
    return namespace.apply(index, Batch.newBuilder().addCommands(command).build()).getFirst();
  }

  @Test
  void sessionStoresReleasedWordingAndRetryGetsCurrentWording() {
    Namespace namespace = TestNamespace.empty(FeatureLevel.LOCKS, FeatureLevel.LOCKS);
    apply(namespace, 1, Command.newBuilder().setOpenSession(OpenSession.newBuilder().setNonce(1)));
    Command.Builder create =
        Command.newBuilder()
            .setSession(1)
            .setSequence(1)
            .setCreate(Create.newBuilder().setLocation(Location.newBuilder().setPath("/f/")));
    Outcome current =
        fault(Errno.EISDIR, "cannot create f/: a file name must not end with a slash");

    assertThat(apply(namespace, 2, create)).isEqualTo(current);
    assertThat(apply(namespace, 3, create)).isEqualTo(current);

    List<ByteString> stored = new ArrayList<>();
    namespace.forEachOutcome((session, sequence, outcome) -> stored.add(outcome));
    assertThat(stored)
        .containsExactly(fault(Errno.EISDIR, "f/ is no name of a file").toByteString());
  }

  @Test
  void everyWordingConvertsBothWaysWhateverTheFileName() {
    for (Wording wording : StoredFaults.WORDINGS) {
      String ownText = String.join("", wording.current().parts());
      for (String name : List.of("f", "", "a\nb $1 {}", ownText)) {
        Outcome current = fault(wording.errno(), fill(wording.current(), name));
        Outcome stored = fault(wording.errno(), fill(wording.stored(), name));
        assertThat(StoredFaults.toStoredText(current.getFault())).isEqualTo(stored.getFault());
        assertThat(StoredFaults.fromStored(stored)).isEqualTo(current);
      }
    }
  }

  private static String fill(Template template, String name) {
    List<String> parts = template.parts();
    return parts.size() == 1
        ? parts.getFirst()
        : parts.getFirst() + name + String.join("7", parts.subList(1, parts.size()));
  }

  @Test
  void fileNamedLikeAMessageIsStoredUnchanged() {
    for (Wording wording : StoredFaults.WORDINGS) {
      String name = fill(wording.current(), "f");
      for (Outcome outcome :
          List.of(
              fault(Errno.EEXIST, name + " exists"),
              fault(Errno.EISDIR, name + " is a directory"),
              fault(Errno.ENOENT, "no such file: " + name))) {
        assertThat(StoredFaults.toStoredText(outcome.getFault())).isEqualTo(outcome.getFault());
      }
    }
  }

  @Test
  void codesAndFirstWordingsAreThoseOnRecord() throws IOException {
    assertThat(Stream.of(Reason.values()).map(reason -> reason.code + " " + reason.first))
        .containsExactlyInAnyOrderElementsOf(
            Files.readAllLines(FORMATS.resolve("fault-codes.txt")).stream().skip(1).toList());
    for (Reason reason : Reason.values()) {
      assertThat(new Template(reason.current).parts())
          .hasSameSizeAs(new Template(reason.first).parts());
    }
  }

  @Test
  void tableOfOlderLevelsIsFrozen() {
    String table =
        StoredFaults.WORDINGS.stream()
            .map(
                each ->
                    each.errno().name()
                        + String.join("{}", each.current().parts())
                        + String.join("{}", each.stored().parts()))
            .collect(Collectors.joining());
    assertThat(table.hashCode()).as("the table of release 0.3.0").isEqualTo(-618950499);
  }

  private static Command.Builder createIn(long directory, String path, long sequence) {
    return Command.newBuilder()
        .setSession(1)
        .setSequence(sequence)
        .setCreate(
            Create.newBuilder()
                .setLocation(Location.newBuilder().setBase(directory).setPath(path)));
  }

  @Test
  void level11StoresCodesAndRetriesOfBothFormsSurviveASnapshot() throws IOException {
    Namespace namespace = TestNamespace.empty(FeatureLevel.newest(), FeatureLevel.RELEASE_0_3);
    Outcome first = fault(Errno.ESTALE, "directory 99 is gone");
    Outcome reworded = fault(Errno.ESTALE, "directory 99 was removed");
    apply(namespace, 1, Command.newBuilder().setOpenSession(OpenSession.newBuilder().setNonce(1)));
    assertThat(apply(namespace, 2, createIn(99, "f", 1))).isEqualTo(first);
    apply(
        namespace,
        3,
        Command.newBuilder().setRaiseLevel(RaiseLevel.newBuilder().setLevel(11).addMembers(7)));
    assertThat(apply(namespace, 4, createIn(99, "f", 2))).isEqualTo(reworded);

    List<ByteString> stored = new ArrayList<>();
    namespace.forEachOutcome((session, sequence, outcome) -> stored.add(outcome));
    Fault.Builder coded =
        Fault.newBuilder()
            .setErrno(Errno.ESTALE)
            .setCode(Reason.BASE_REMOVED.code)
            .addArguments("99");
    assertThat(stored)
        .containsExactly(
            first.toByteString(), Outcome.newBuilder().setFault(coded).build().toByteString());

    ByteArrayOutputStream written = new ByteArrayOutputStream();
    try (StateMachine.Frozen frozen = namespace.freeze()) {
      frozen.writeTo(written);
    }
    Path fixture = FORMATS.resolve("namespace-v7-faults");
    if (Boolean.getBoolean("formats.write")) {
      Files.write(fixture, written.toByteArray(), StandardOpenOption.CREATE_NEW);
    }
    assertThat(fixture).hasBinaryContent(written.toByteArray());
    Namespace loaded = TestNamespace.empty(FeatureLevel.newest(), FeatureLevel.RELEASE_0_3);
    loaded.restore(new ByteArrayInputStream(written.toByteArray()));
    assertThat(apply(loaded, 5, createIn(99, "f", 1))).isEqualTo(first);
    assertThat(apply(loaded, 6, createIn(99, "f", 2))).isEqualTo(reworded);
  }

  @Test
  void faultsOfStepsAreDescribedWithTheirCauses() {
    Fault coded =
        new Refused(Errno.EEXIST, Reason.SNAPSHOT_EXISTS, "{} %s")
            .causing(Reason.PROMOTE_SNAPSHOT_FAILED)
            .coded();
    Outcome described =
        fault(
            Errno.EEXIST,
            "cannot take the snapshot before a forced promotion: snapshot {} %s exists");
    Outcome success = Outcome.getDefaultInstance();
    Outcome steps =
        Outcome.newBuilder()
            .addSteps(success)
            .addSteps(Outcome.newBuilder().setFault(coded))
            .build();

    assertThat(StoredFaults.fromStored(steps).getStepsList()).containsExactly(success, described);
    assertThat(
            StoredFaults.fromStored(Outcome.newBuilder().setStepFault(coded).build())
                .getStepFault())
        .isEqualTo(described.getFault());
  }

  @Test
  void unknownCodeIsReportedByNumber() {
    Fault.Builder coded = Fault.newBuilder().setErrno(Errno.EPERM).setCode(9999).addArguments("f");
    assertThat(StoredFaults.fromStored(Outcome.newBuilder().setFault(coded).build()))
        .isEqualTo(fault(Errno.EPERM, "error 9999"));
  }
}
