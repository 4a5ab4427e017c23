package io.sandstore.namespace;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.replication.StateMachine;
import io.sandstore.wire.Command;
import io.sandstore.wire.Mkdir;
import io.sandstore.wire.Rmdir;
import java.io.IOException;
import java.io.OutputStream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class SnapshotMemoryTest {

  /** Admission reads this size, so it cannot wait for the next command to correct it. */
  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void rowsKeptForASnapshotStopCountingWhenItEnds(boolean written) throws IOException {
    TestNamespace test = new TestNamespace();
    test.apply(Command.newBuilder());
    long empty = test.namespace.bytes();
    test.apply(
        Command.newBuilder().setMkdir(Mkdir.newBuilder().setLocation(TestNamespace.at("/d"))));
    try (StateMachine.Frozen frozen = test.namespace.freeze()) {
      test.apply(
          Command.newBuilder().setRmdir(Rmdir.newBuilder().setLocation(TestNamespace.at("/d"))));
      assertThat(test.namespace.bytes()).isGreaterThan(empty);
      if (written) {
        frozen.writeTo(OutputStream.nullOutputStream());
        assertThat(test.namespace.bytes()).isEqualTo(empty);
      }
    }
    assertThat(test.namespace.bytes()).isEqualTo(empty);
  }
}
