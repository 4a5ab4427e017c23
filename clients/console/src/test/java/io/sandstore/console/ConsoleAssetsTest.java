package io.sandstore.console;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.host.internal.Digests;
import io.sandstore.web.WebAssets;
import java.io.IOException;
import java.net.URI;
import java.util.Base64;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the files of both pages, since only this module has them all. */
class ConsoleAssetsTest {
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
        Optional<WebAssets.Asset> asset = ConsoleAssets.find(path);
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
    assertThat(loadedBy(ConsoleAssets.page())).containsKeys(shared);
  }

  @Test
  void nodeServesAllThatItsDashboardLoadsAndNoPageOfTheConsole() throws IOException {
    Set<String> dashboard = loadedBy(WebAssets.dashboard()).keySet();
    Set<String> both = new TreeSet<>(dashboard);
    both.addAll(loadedBy(ConsoleAssets.page()).keySet());
    assertThat(both).contains("/ui/assets/console/main.js");
    for (String path : both) {
      assertThat(WebAssets.find(path).isPresent()).as(path).isEqualTo(dashboard.contains(path));
    }
  }

  @Test
  void ownScriptsNeverTurnTextIntoMarkupOrObjectUrls() throws IOException {
    Map<String, String> files = loadedBy(ConsoleAssets.page());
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
    String map = ConsoleAssets.page().text().split("<script type=\"importmap\">|</script>", -1)[1];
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
    assertThat(ConsoleAssets.find(path)).isEmpty();
  }
}
