package io.sandstore.s3;

import io.sandstore.s3.internal.hub.HubClient;
import io.sandstore.s3.internal.hub.HubTokens;
import io.sandstore.trees.model.RepositoryName;
import io.sandstore.trees.model.VersionIndex;
import java.io.IOException;
import java.net.URI;
import java.time.Duration;
import java.util.Map;
import java.util.function.Consumer;

/**
 * A revision of a repository on a Hugging Face hub.
 *
 * @param revision a branch, tag or commit
 */
public record HubOrigin(RepositoryName name, String revision) {

  private static final String SCHEME = "hf://";
  private static final String PUBLIC_HUB = "https://huggingface.co";

  public static boolean isUrl(String text) {
    return text.regionMatches(true, 0, SCHEME, 0, SCHEME.length());
  }

  /**
   * Parses {@code hf://[datasets/]ORG/NAME[@REVISION]}.
   *
   * @throws IllegalArgumentException if it is anything else
   */
  public static HubOrigin parse(String url) {
    String[] parts =
        url.replaceFirst("^(?i:" + SCHEME + ")", "").replaceFirst("/$", "").split("@", 2);
    String revision = parts.length > 1 ? parts[1] : VersionIndex.MAIN;
    if (revision.matches("\\.{0,2}")) {
      throw new IllegalArgumentException(url + " needs a branch, tag or commit after the @");
    }
    return new HubOrigin(RepositoryName.parse(parts[0]), revision);
  }

  /**
   * Returns a client of the hub that HF_ENDPOINT, HF_TOKEN and SSL_CERT_FILE select. Sends no
   * request. A cluster's token goes only to an endpoint that was named.
   */
  static HubClient client(
      Map<String, String> environment, Duration timeout, Consumer<String> notices)
      throws IOException {
    String named = environment.getOrDefault("HF_ENDPOINT", "").strip().replaceFirst("/+$", "");
    String token = environment.getOrDefault("HF_TOKEN", "").strip();
    if (!token.matches("[!-~]*")) {
      throw new IllegalArgumentException("HF_TOKEN contains white space or special characters");
    }
    URI endpoint = endpoint(named.isEmpty() ? PUBLIC_HUB : named);
    if (endpoint.getHost().equals(URI.create(PUBLIC_HUB).getHost())
        && HubTokens.parse(token).isPresent()) {
      notices.accept(
          "warning: HF_TOKEN is a token of Sand Store, so the public hub does not get it");
      token = "";
    }
    return new HubClient(endpoint, token, environment.getOrDefault("SSL_CERT_FILE", ""), timeout);
  }

  private static URI endpoint(String text) {
    try {
      URI url = URI.create(text + "/");
      if (HubClient.isWeb(url) && url.getRawQuery() == null && url.getRawFragment() == null) {
        return url;
      }
    } catch (IllegalArgumentException e) {
      // Reported below, without a password that the text may have.
    }
    throw new IllegalArgumentException("HF_ENDPOINT must be http[s]://HOST[:PORT][/PATH]");
  }
}
