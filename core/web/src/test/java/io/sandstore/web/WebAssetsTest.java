package io.sandstore.web;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.host.internal.Digests;
import java.io.IOException;
import java.net.URI;
import java.util.Base64;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class WebAssetsTest {
  private static final Pattern REFERENCE =
      Pattern.compile("\"((?:\\.{1,2}/|/ui/assets/)[^\"]+\\.(?:js|css))\"");

  /** Returns the files that a page loads, directly or not, by their URL paths. */
  private static Map<String, String> loadedBy(WebAssets.Asset page) throws IOException {
    Map<String, String> files = new TreeMap<>();
    addReferences("/", page.text(), files);
    return files;
  }

  private static void addReferences(String from, String text, Map<String, String> files)
      throws IOException {
    for (var reference : REFERENCE.matcher(text).results().toList()) {
      String path = URI.create(from).resolve(reference.group(1)).getPath();
      boolean onlyForTypes = path.endsWith("/types.js");
      if (!onlyForTypes && !files.containsKey(path)) {
        Optional<WebAssets.Asset> asset = WebAssets.find(path);
        assertThat(asset).as("%s, which %s loads", path, from).isPresent();
        files.put(path, asset.get().text());
        addReferences(path, asset.get().text(), files);
      }
    }
  }

  @Test
  void bothPagesLoadTheSameOverviewAndAllTheirFilesExist() throws IOException {
    String[] shared = {"/ui/assets/overview/overview.js", "/ui/assets/vendor/hooks.js"};
    assertThat(loadedBy(WebAssets.dashboard())).containsKeys(shared);
    assertThat(loadedBy(WebAssets.console())).containsKeys(shared);
  }

  @Test
  void ownScriptsNeverTurnTextIntoMarkupOrObjectUrls() throws IOException {
    Map<String, String> files = loadedBy(WebAssets.console());
    files.putAll(loadedBy(WebAssets.dashboard()));
    files.keySet().removeIf(path -> path.contains("/vendor/"));
    assertThat(files)
        .isNotEmpty()
        .allSatisfy(
            (path, text) ->
                assertThat(text)
                    .as(path)
                    .doesNotContain("innerHTML", "InnerHTML", "createObjectURL", "://"));
  }

  @Test
  void policyAllowsTheImportMapOfThePageAndNothingUnsafe() throws IOException {
    String map = WebAssets.console().text().split("<script type=\"importmap\">|</script>", -1)[1];
    assertThat(WebAssets.POLICY)
        .contains(Base64.getEncoder().encodeToString(Digests.sha256(map)))
        .doesNotContain("unsafe");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "/ui/assets/",
        "/ui/assets/../page.html",
        "/ui/assets/lib/../lib/tags.js",
        "/ui/assets/lib/missing.js",
        "/ui/assets/lib/types.d.ts",
        "lib/tags.js"
      })
  void otherPathsAreNotFound(String path) throws IOException {
    assertThat(WebAssets.find(path)).isEmpty();
  }
}
