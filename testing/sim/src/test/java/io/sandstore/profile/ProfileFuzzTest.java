package io.sandstore.profile;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;

import com.code_intelligence.jazzer.junit.FuzzTest;
import io.sandstore.fuzz.Bounds;
import io.sandstore.fuzz.Seeds;
import io.sandstore.replication.Profile;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/** A profile's parts and options reach a deployed node as they were accepted. */
@Tag("slow")
class ProfileFuzzTest {

  /** The option of this medium may be any text. */
  private static final String DURABLE =
      """
      # On the lab's disks
      description = Ann's profile, with $ and é
      log = raft
      blocks = faulty
      blocks.fault = 'a b,c:%d # é'
      codec = zstd
      codec.level = "3" # Of 12
      placement = by-size
      placement.fast = ssd, nvme
      placement.small-kb = 64
      SANDSTORE_RESERVE_MB = 96
      """;

  private static final String CACHE =
      """
      log = chain
      blocks = memory
      replicas = 1
      reads = primary
      eviction = lru
      SANDSTORE_CACHE_FULL = evict
      """;

  private static final Profile WITH_COMPONENTS = parse(DURABLE.getBytes(UTF_8));

  static Stream<Arguments> files() throws Exception {
    return Stream.concat(
        Seeds.accepted(ProfileFuzzTest::deploy, Seeds.asSaved(DURABLE)),
        Seeds.accepted(ProfileFuzzTest::deploy, CACHE));
  }

  static Stream<Arguments> lines() throws Exception {
    return Seeds.accepted(
        ProfileFuzzTest::configure, "blocks.fault:a+b%2C%C3%A9,codec.level:12,eviction:lru");
  }

  @MethodSource("files")
  @FuzzTest
  void file(byte[] data) throws Exception {
    Bounds.check(ProfileFuzzTest::deploy, data, IllegalArgumentException.class);
  }

  @MethodSource("lines")
  @FuzzTest
  void options(byte[] data) throws Exception {
    Bounds.check(ProfileFuzzTest::configure, data, IllegalArgumentException.class);
  }

  private static Profile parse(byte[] file) {
    return ProfileFile.parse("mine.conf", "mine", file);
  }

  private static void deploy(byte[] file) {
    Profile typed;
    try {
      typed = parse(file);
    } catch (IllegalArgumentException e) {
      assertThat(e).hasMessageStartingWith("mine.conf");
      throw e;
    }
    assertDeploysUnchanged(typed);
  }

  private static void configure(byte[] data) {
    String line = new String(data, UTF_8);
    Map<String, String> anyValue = Map.of("blocks.fault", line.replace("\ufffd", ""));
    assertThat(OptionLine.parse(OptionLine.format(anyValue))).isEqualTo(anyValue);
    try {
      Profile configured = WITH_COMPONENTS.withOptions(line);
      assertDeploysUnchanged(configured);
      assertThat(configured.options().toString()).as("undecodable bytes").doesNotContain("\ufffd");
    } catch (Refused e) {
      assertThat(OptionLine.parse(line)).containsKey(e.key());
    }
  }

  private static void assertDeploysUnchanged(Profile profile) {
    String options = profile.ofNodes().getOrDefault(Profile.OPTIONS, "");
    assertThat(options).as("needs no quoting").matches("[\\w.,:%+*-]*");
    Profile deployed =
        assertDoesNotThrow(() -> Profile.of("mine", profile.line()).withOptions(options));
    assertThat(deployed.id()).isEqualTo(profile.id());
    assertThat(deployed.parts()).isEqualTo(profile.parts());
    assertThat(deployed.options()).isEqualTo(profile.options());
  }
}
