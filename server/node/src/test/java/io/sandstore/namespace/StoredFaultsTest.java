package io.sandstore.namespace;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.sandstore.namespace.StoredFaults.Template;
import io.sandstore.namespace.StoredFaults.Wording;
import io.sandstore.wire.Batch;
import io.sandstore.wire.Command;
import io.sandstore.wire.Create;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Fault;
import io.sandstore.wire.Location;
import io.sandstore.wire.OpenSession;
import io.sandstore.wire.Outcome;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Rewording an error message must not change the replicated state. */
class StoredFaultsTest {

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
        assertThat(StoredFaults.toStored(current)).isEqualTo(stored);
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
        assertThat(StoredFaults.toStored(outcome)).isEqualTo(outcome);
      }
    }
  }

  /** Fails if a listed message is reworded where it is thrown, but not in the list. */
  @Test
  void everyCurrentWordingOccursInTheSource() throws IOException {
    StringBuilder source = new StringBuilder();
    try (Stream<Path> files =
        Files.walk(Path.of("src/main/java/io/sandstore/namespace")).filter(Files::isRegularFile)) {
      for (Path file : files.filter(f -> !f.endsWith("StoredFaults.java")).toList()) {
        source.append(Files.readString(file).replaceAll("\"\\s*\\+\\s*\"", ""));
      }
    }
    String literals = source.toString().replaceAll("%[sd]", "\"\"");
    for (Wording wording : StoredFaults.WORDINGS) {
      for (String part : wording.current().parts()) {
        assertThat(part.isEmpty() || literals.contains('"' + part + '"')).as(part).isTrue();
      }
    }
  }
}
