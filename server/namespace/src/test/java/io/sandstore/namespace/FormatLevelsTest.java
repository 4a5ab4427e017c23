package io.sandstore.namespace;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import io.sandstore.block.HolderMask;
import io.sandstore.namespace.internal.command.Operations;
import io.sandstore.replication.Format;
import io.sandstore.replication.StateMachine;
import io.sandstore.wire.Batch;
import io.sandstore.wire.Command;
import io.sandstore.wire.HardState;
import io.sandstore.wire.Identity;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.SnapshotMeta;
import io.sandstore.wire.SnapshotRecord;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Enforces the rollback rule: nothing is written in a new format until the feature level has risen.
 * A new format version or stored field fails here until it has a level.
 */
class FormatLevelsTest {

  /** Versions that any level allows: those of release 0.1.0, and the first of a later profile. */
  private static final Set<String> INITIAL_VERSIONS =
      Set.of(
          "TcpLink 1",
          "IdentityFile 1",
          "LogStore 1",
          "SnapshotStore 2",
          "BlockHeader 1",
          "SegmentFormat 1",
          "ScrubPosition 1",
          "DiskLabel 1",
          "EncodedBlock 1",
          "Copies 1",
          "MessageCodec 1");

  /** Every later version, with the format by which its writer checks the level. */
  private static final Map<String, Format> LATER_VERSIONS =
      Map.of(
          "BlockHeader 2",
          Format.ENCODED_BLOCKS,
          "IdentityFile 2",
          Format.IDENTITY_V2,
          "IdentityFile 3",
          Format.IDENTITY_V3,
          "DiskSnapshot 6",
          Format.NAMESPACE_ON_DISK,
          "DiskSnapshot 8",
          Format.NAMESPACE_ON_DISK_V8,
          "NamespaceSnapshot 7",
          Format.NAMESPACE_V7,
          "SnapshotStore 3",
          Format.SNAPSHOT_FILE_V3,
          "NamespaceSnapshot 3",
          Format.NAMESPACE_V3,
          "NamespaceSnapshot 4",
          Format.NAMESPACE_V4,
          "NamespaceSnapshot 5",
          Format.NAMESPACE_V5);

  /** The first level of each format. Clusters depend on these: add entries, but change none. */
  private static final Map<Format, FeatureLevel> FIRST_LEVELS =
      Map.ofEntries(
          Map.entry(Format.SNAPSHOT_FILE_V3, FeatureLevel.BASE),
          Map.entry(Format.NAMESPACE_V3, FeatureLevel.BASE),
          Map.entry(Format.NAMESPACE_V4, FeatureLevel.POSIX),
          Map.entry(Format.NAMESPACE_V5, FeatureLevel.RELEASE_0_3),
          Map.entry(Format.NAMESPACE_ON_DISK, FeatureLevel.RELEASE_0_3),
          Map.entry(Format.ELAPSED_TIME, FeatureLevel.BASE),
          Map.entry(Format.DOWNTIME, FeatureLevel.RELEASE_0_3),
          Map.entry(Format.SNAPSHOT_TURNS, FeatureLevel.BASE),
          Map.entry(Format.TRAILING_RESET_MARKER, FeatureLevel.BASE),
          Map.entry(Format.ENCODED_BLOCKS, FeatureLevel.RELEASE_0_5),
          Map.entry(Format.IDENTITY_V2, FeatureLevel.RELEASE_0_4),
          Map.entry(Format.IDENTITY_V3, FeatureLevel.RELEASE_0_6),
          Map.entry(Format.NAMESPACE_V7, FeatureLevel.RELEASE_0_4),
          Map.entry(Format.NAMESPACE_ON_DISK_V8, FeatureLevel.RELEASE_0_4));

  private static final Pattern VERSION_CONSTANT =
      Pattern.compile("static final (?:byte|short|int|long) \\w*VERSION\\w* = (\\d+);");

  private static final List<Descriptor> STORED_MESSAGES =
      List.of(
          Identity.getDescriptor(),
          HardState.getDescriptor(),
          Batch.getDescriptor(),
          SnapshotMeta.getDescriptor(),
          SnapshotRecord.getDescriptor(),
          Outcome.getDescriptor());

  @Test
  void everyFormatVersionInTheSourcesHasALevel() throws IOException {
    Set<String> listed = new HashSet<>(INITIAL_VERSIONS);
    listed.addAll(LATER_VERSIONS.keySet());
    assertThat(versionsInSources())
        .as("a new version needs a new FeatureLevel, a Format, and a writer for the old version")
        .containsExactlyInAnyOrderElementsOf(listed);
    assertThat(LATER_VERSIONS.values()).doesNotHaveDuplicates();
  }

  private static List<String> versionsInSources() throws IOException {
    List<String> versions = new ArrayList<>();
    for (Path source : serverSources()) {
      Matcher constant = VERSION_CONSTANT.matcher(Files.readString(source));
      while (constant.find()) {
        versions.add(source.getFileName().toString().replace(".java", " " + constant.group(1)));
      }
    }
    return versions;
  }

  private static List<Path> serverSources() throws IOException {
    List<Path> sources = new ArrayList<>();
    for (String group : List.of("../../core", "../../server")) {
      try (Stream<Path> modules = Files.list(Path.of(group))) {
        for (Path main : modules.map(module -> module.resolve("src/main/java")).toList()) {
          if (Files.isDirectory(main)) {
            try (Stream<Path> files = Files.walk(main)) {
              files.filter(file -> file.toString().endsWith(".java")).forEach(sources::add);
            }
          }
        }
      }
    }
    return sources;
  }

  @ParameterizedTest
  @EnumSource
  void formatIsAllowedFromItsRecordedLevelOn(Format format) {
    assertThat(Arrays.stream(FeatureLevel.values()).filter(l -> format.isAllowedAt(l.number())))
        .first()
        .isEqualTo(FIRST_LEVELS.get(format))
        .isNotEqualTo(FeatureLevel.BEFORE_LEVELS);
  }

  @ParameterizedTest
  @EnumSource
  void namespaceIsWrittenInTheNewestVersionThatItsLevelAllows(FeatureLevel level)
      throws IOException {
    Namespace namespace =
        new Namespace(
            new NamespaceModelTest.Memory(),
            new HolderMask(),
            FeatureLevel.newest(),
            level,
            Optional.empty());
    assertThat(namespace.featureLevel()).isEqualTo(level.number());
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    try (StateMachine.Frozen frozen = namespace.freeze()) {
      frozen.writeTo(out);
    }
    byte[] bytes = out.toByteArray();
    int written = bytes[0] == 0 ? bytes[1] : 2; // version 2 starts with a record's length

    int allowed = 2;
    for (int version = 3; version < 100; version++) {
      allowed = isAllowed("NamespaceSnapshot " + version, level) ? version : allowed;
    }
    assertThat(written).isEqualTo(allowed);
  }

  private static boolean isAllowed(String version, FeatureLevel level) {
    return LATER_VERSIONS.containsKey(version)
        && LATER_VERSIONS.get(version).isAllowedAt(level.number());
  }

  @Test
  void everyStoredFieldHasALevel() throws IOException {
    Set<String> stored = new HashSet<>();
    STORED_MESSAGES.forEach(message -> collectFields(message, stored));
    Map<String, String> levels = fieldLevels();
    assertThat(levels.keySet())
        .as("formats/field-levels.txt")
        .containsExactlyInAnyOrderElementsOf(stored);
    assertThat(levels.values())
        .filteredOn(level -> !level.equals("ignorable"))
        .allSatisfy(
            level -> assertThat(FeatureLevel.numbered(Integer.parseInt(level))).isPresent());
  }

  @Test
  void commandsNeedTheirRecordedLevels() throws IOException {
    Map<String, String> levels = fieldLevels();
    for (FieldDescriptor op : Command.getDescriptor().getOneofs().getFirst().getFields()) {
      Command.Builder command = Command.newBuilder();
      command.setField(op, command.newBuilderForField(op).build());
      assertThat(Integer.toString(Operations.of(command.build()).level().number()))
          .as(op.getName())
          .isEqualTo(levels.get(op.getFullName()));
    }
  }

  private static void collectFields(Descriptor message, Set<String> fields) {
    for (FieldDescriptor field : message.getFields()) {
      if (fields.add(field.getFullName()) && field.getType() == FieldDescriptor.Type.MESSAGE) {
        collectFields(field.getMessageType(), fields);
      }
    }
  }

  /** Returns the recorded level by full field name; "0" for a field as old as its message. */
  private static Map<String, String> fieldLevels() throws IOException {
    Map<String, String> levels = new HashMap<>();
    for (String line : Files.readAllLines(Path.of("src/test/resources/formats/field-levels.txt"))) {
      if (line.isBlank() || line.startsWith("#")) {
        continue;
      }
      String[] words = line.split(":? |:$");
      for (String field : List.of(words).subList(1, words.length)) {
        String[] nameAndLevel = (field + "@0").split("@");
        levels.put("sandstore.v1." + words[0] + "." + nameAndLevel[0], nameAndLevel[1]);
      }
    }
    return levels;
  }
}
