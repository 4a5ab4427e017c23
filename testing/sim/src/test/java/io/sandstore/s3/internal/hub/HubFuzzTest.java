package io.sandstore.s3.internal.hub;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.code_intelligence.jazzer.junit.FuzzTest;
import io.sandstore.fuzz.Bounds;
import io.sandstore.fuzz.Seeds;
import io.sandstore.rpc.PosixException;
import io.sandstore.s3.HubOrigin;
import io.sandstore.s3.internal.protocol.S3Exception;
import io.sandstore.trees.model.HashedFile;
import io.sandstore.trees.model.RepositoryName;
import java.net.URI;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/** No request to the Hub's routes, and nothing that another hub sends, leads out of a version. */
@Tag("slow")
class HubFuzzTest {

  private static final URI PAGE = URI.create("https://127.0.0.1/api/models/a/b/tree/main");
  private static final RepositoryName NAME = RepositoryName.parse("datasets/a/b");
  private static final String TOKEN = "hf_sand" + "0a".repeat(40);

  static Stream<Arguments> routes() throws Exception {
    return Stream.concat(
        Stream.of(Arguments.of((Object) TOKEN.getBytes(UTF_8))),
        Seeds.accepted(
            HubFuzzTest::parseRoute,
            "api/whoami-v2",
            "api/models/a/b/tree/refs%2Fpr%2F1/d%2Fe",
            "api/datasets/a/b/revision/v1",
            "datasets/a/b/resolve/main/d/%C3%BC.txt"));
  }

  @MethodSource("routes")
  @FuzzTest
  void route(byte[] data) throws Exception {
    Bounds.check(HubFuzzTest::parseRoute, data, S3Exception.class);
    String text = new String(data, UTF_8);
    HubTokens.parse(text)
        .ifPresent(
            token ->
                assertThat(text).isIn(token.text(), "hf_sand" + token.name() + token.secret()));
  }

  private static void parseRoute(byte[] data) throws S3Exception {
    HubRoute route = HubRoute.parse("GET", HubRoute.BASE + new String(data, UTF_8));
    route.repository().ifPresent(HubFuzzTest::requireSafe);
  }

  private static void requireSafe(RepositoryName name) {
    assertThat(name.directory()).matches("/hub/(models|datasets)(/\\w[\\w.-]*){2}");
    assertThat(RepositoryName.parse(name.toString())).isEqualTo(name);
  }

  static Stream<Arguments> listings() throws Exception {
    String page =
        """
        [{"type": "directory", "path": "d"},
         {"type": "file", "path": "d/ü #.txt", "size": 1, "oid": "%1$s"},
         {"type": "file", "path": "w", "size": 9, "oid": "%1$s", "lfs": {"oid": "%2$s", "size": 9}}]
        """
            .formatted("a".repeat(40), "b".repeat(64));
    return Seeds.accepted(HubFuzzTest::parseListing, page);
  }

  @MethodSource("listings")
  @FuzzTest
  void listing(byte[] data) throws Exception {
    Bounds.check(HubFuzzTest::parseListing, data, PosixException.class);
    Bounds.check(HubListing::commit, data, PosixException.class);
    Bounds.check(HubFuzzTest::parseLink, data, PosixException.class);
    Bounds.check(HubFuzzTest::parseUrl, data, IllegalArgumentException.class);
  }

  private static void parseListing(byte[] data) throws Exception {
    List<HashedFile> files = HubListing.files(data);
    HashedFile.requireTree(files.stream().map(HashedFile::path).toList());
    for (HashedFile file : files) {
      URI url = URI.create(HubRoute.BASE + HubRoute.download(NAME, "main", file.path()));
      assertThat(url.normalize()).isEqualTo(url);
      assertThat(HubRoute.parse("GET", url.getRawPath()).path()).isEqualTo(file.path());
      assertThat(file.size()).isNotNegative();
    }
  }

  private static void parseLink(byte[] data) throws PosixException {
    String text = new String(data, UTF_8);
    URI next = HubClient.follow(PAGE, HubListing.next(text).orElse(text));
    assertThat(next.getScheme()).isEqualToIgnoringCase("https");
  }

  private static void parseUrl(byte[] data) {
    requireSafe(HubOrigin.parse("hf://" + new String(data, UTF_8)).name());
  }
}
