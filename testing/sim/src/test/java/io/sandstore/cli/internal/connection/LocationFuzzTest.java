package io.sandstore.cli.internal.connection;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;

import com.code_intelligence.jazzer.junit.FuzzTest;
import io.sandstore.fuzz.Bounds;
import io.sandstore.fuzz.Seeds;
import io.sandstore.rpc.Addresses;
import java.net.URLEncoder;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/** Paths, URLs and lists of addresses are normalized, and mean the same when written again. */
@Tag("slow")
class LocationFuzzTest {

  static Stream<Arguments> texts() throws Exception {
    return Stream.concat(
        Seeds.accepted(
            LocationFuzzTest::location, "a//é/", "sand:/a", "SAND://n1:9070,[::1]:1/a%20b+c/"),
        Seeds.accepted(LocationFuzzTest::addresses, "n1, n2;[::1]", "sand://10.0.0.1:9070/"));
  }

  @MethodSource("texts")
  @FuzzTest
  void text(byte[] data) throws Exception {
    Bounds.check(LocationFuzzTest::location, data, IllegalArgumentException.class);
    Bounds.check(LocationFuzzTest::addresses, data, IllegalArgumentException.class);
  }

  /** 128 KiB is the longest argument that Linux passes to a program. */
  @Test
  void longestArgumentIsCheap() throws Exception {
    for (String part : List.of("?", "a", "1", "/", "[", ":", "@", "%", " ")) {
      text(("sand://" + part.repeat(128 << 10) + "?/").getBytes(UTF_8));
    }
  }

  @Test
  void passwordWithALineBreakIsNotShown() {
    assertThatThrownBy(() -> Location.parse("sand://ann:secret\nword@n1:9070/a"))
        .hasMessageNotContaining("secret");
  }

  private static void location(byte[] data) {
    String text = new String(data, UTF_8);
    Location location = Location.hasScheme(text) ? Location.withScheme(text) : Location.parse(text);
    assertThat(location.path()).startsWith("/").doesNotContain("//");
    assertThat(location.path().substring(1)).doesNotEndWith("/");
    String escaped =
        URLEncoder.encode(location.path(), UTF_8).replace("+", "%20").replace("%2F", "/");
    String written =
        location.seeds().isEmpty()
            ? location.path()
            : "sand://" + String.join(",", location.seeds()) + escaped;
    assertThat(assertDoesNotThrow(() -> Location.parse(written))).isEqualTo(location);
  }

  private static void addresses(byte[] data) {
    List<String> addresses = Location.addresses("--target", new String(data, UTF_8), _ -> {});
    assertThat(addresses).isNotEmpty().allMatch(Addresses::isValid);
    String written = String.join(",", addresses);
    List<String> read = assertDoesNotThrow(() -> Location.addresses("--target", written, _ -> {}));
    assertThat(read).isEqualTo(addresses);
  }
}
