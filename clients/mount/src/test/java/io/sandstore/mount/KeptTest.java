package io.sandstore.mount;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.internal.session.HandoverState;
import io.sandstore.client.internal.session.LockRecord;
import io.sandstore.client.internal.transport.ClusterRecord;
import io.sandstore.mount.internal.files.MountRoot;
import io.sandstore.mount.internal.files.OpenFile;
import java.io.IOException;
import java.io.InputStream;
import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class KeptTest {

  /** Their constants are the offsets, sizes and flags that a successor relies on. */
  private static final List<Class<?>> PARTS =
      List.of(
          Kept.class,
          HandoverState.class,
          ClusterRecord.class,
          LockRecord.class,
          ShownPlaces.class,
          NodeIds.class,
          OpenFile.class,
          Marks.class);

  private static final byte[] FIRST = {5, 0, 0, 0, 'a'};
  private static final byte[] SECOND = {6, 0, 0, 0, 'b', 'c'};

  @TempDir Path directory;
  private Path state;
  private Kept kept;

  @BeforeEach
  void create() throws IOException {
    state = Files.createFile(directory.resolve("state"));
    Kept.initialize(state);
    kept = Kept.open(state);
  }

  @Test
  void successorGetsTheRootWithoutLookingForIt() throws IOException {
    MountRoot root = new MountRoot(42, "/a");
    assertThat(kept.hasTaggedNodes()).isFalse();
    assertThat(kept.root("/a", () -> root)).isEqualTo(root);

    Kept successor = Kept.open(state);
    assertThat(successor.root("/a", () -> new MountRoot(43, "/a"))).isEqualTo(root);
    assertThat(successor.hasTaggedNodes()).isTrue();
    assertThat(Kept.whyNotResumable(state, false)).isEmpty();
  }

  @Test
  void mountOfTheWholeClusterKeepsTheVersionOfThePreviousRelease() throws IOException {
    kept.mounted();
    assertThat(kept.root("/a", () -> new MountRoot(42, "/a"))).isEqualTo(MountRoot.CLUSTER);

    Kept.initialize(state);
    assertThat(kept.root("/", () -> MountRoot.CLUSTER)).isEqualTo(MountRoot.CLUSTER);
    assertThat(kept.hasTaggedNodes()).isFalse();
  }

  private byte[] fill() throws IOException {
    kept.mounted();
    kept.setResends(true);
    kept.setGeneration(7);
    kept.places().shown(9, 3, "name");
    kept.leaveUnanswered(List.of(FIRST, SECOND));
    return Files.readAllBytes(state);
  }

  @Test
  void stateThatThePreviousReleaseMayContinueHasItsLayout() throws IOException {
    try (InputStream expected = KeptTest.class.getResourceAsStream("state-1.txt")) {
      assertThat(new String(expected.readAllBytes(), UTF_8)).endsWith("}\n" + nonZeroWords(fill()));
    }
  }

  @Test
  void layoutMatchesTheFixtureOfItsVersion() throws Exception {
    var _ = kept.root("/a", () -> new MountRoot(42, "/a"));
    byte[] bytes = fill();

    String fixture = "state-%d.txt".formatted(bytes[2]);
    try (InputStream expected = KeptTest.class.getResourceAsStream(fixture)) {
      assertThat(constants() + nonZeroWords(bytes))
          .as("another layout needs a new Kept.VERSION and fixture: %s", fixture)
          .isEqualTo(expected == null ? "" : new String(expected.readAllBytes(), UTF_8));
    }
  }

  private static String constants() throws IllegalAccessException {
    StringBuilder text = new StringBuilder();
    for (Class<?> part : PARTS) {
      Map<String, Object> values = new TreeMap<>();
      for (Field field : part.getDeclaredFields()) {
        if (Modifier.isStatic(field.getModifiers())
            && field.getType().isPrimitive()
            && !field.isSynthetic()) {
          field.setAccessible(true);
          values.put(field.getName(), field.get(null));
        }
      }
      text.append(part.getSimpleName()).append(' ').append(values).append('\n');
    }
    return text.toString();
  }

  private static String nonZeroWords(byte[] bytes) {
    StringBuilder text = new StringBuilder();
    for (int at = 0; at < bytes.length; at += 8) {
      String word = HexFormat.of().formatHex(bytes, at, Math.min(at + 8, bytes.length));
      if (!word.equals("0000000000000000")) {
        text.append(at).append(": ").append(word).append('\n');
      }
    }
    return text.toString();
  }

  @Test
  void withoutResendOnlyAStateWithItsUnansweredRequestsIsResumable() throws IOException {
    assertThat(Kept.whyNotResumable(state, false)).isEmpty();
    assertThat(Kept.whyNotResumable(state, true).orElseThrow()).contains("Linux 6.9");

    kept.leaveUnanswered(List.of(SECOND, SECOND, SECOND));
    kept.leaveUnanswered(List.of(FIRST, SECOND));
    assertThat(Kept.whyNotResumable(state, true)).isEmpty();
    assertThat(Kept.open(state).unanswered().orElseThrow()).containsExactly(FIRST, SECOND);

    kept.forgetUnanswered();
    assertThat(kept.unanswered()).isEmpty();
    kept.setResends(true);
    assertThat(Kept.whyNotResumable(state, true)).isEmpty();
  }
}
