package io.sandstore.s3.internal.hub;

import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.protocol.S3Exception;
import io.sandstore.s3.internal.protocol.Uris;
import io.sandstore.trees.model.RepositoryName;
import io.sandstore.trees.model.RepositoryName.Kind;
import io.sandstore.trees.model.VersionIndex;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * What a request to the Hub's routes asks for. The revision and the path are not validated.
 *
 * @param repository empty if the route has none, or a name that none can have
 */
public record HubRoute(
    Action action, Kind kind, Optional<RepositoryName> repository, String revision, String path) {

  /** The start of the keys below {@code /v1}. */
  public static final String PREFIX = "hub/";

  /** The path of the endpoint. */
  static final String BASE = "/v1/" + PREFIX;

  public enum Action {
    WHOAMI("HubWhoami"),
    LIST("HubList"),
    INFO("HubInfo"),
    REFS("HubRefs"),
    COMMITS("HubCommits"),
    TREE("HubTree"),
    PATHS_INFO("HubPathsInfo"),
    AUTH_CHECK("HubAuthCheck"),
    RESOLVE("HubResolve");

    /** The name in metrics and logs. */
    public final String title;

    Action(String title) {
      this.title = title;
    }
  }

  /**
   * @param encodedPath as it was sent, because a revision can contain an encoded slash
   */
  public static HubRoute parse(String method, String encodedPath) throws S3Exception {
    List<String> words = new ArrayList<>();
    if (encodedPath.startsWith(BASE)) {
      for (String word : encodedPath.substring(BASE.length()).split("/", -1)) {
        words.add(Uris.decode(word, false));
      }
    }
    Optional<HubRoute> route =
        word(words, 0).equals("api") ? ofApi(from(words, 1)) : ofDownload(words);
    boolean posts = route.filter(found -> found.action == Action.PATHS_INFO).isPresent();
    if (!(posts ? List.of("POST") : List.of("GET", "HEAD")).contains(method)) {
      throw S3Error.NOT_IMPLEMENTED.with(
          "this hub only serves reads: publish with 'sandstore model publish'");
    }
    return route.orElseThrow(() -> S3Error.HUB_NO_ROUTE.with("this hub has no such route"));
  }

  private static Optional<HubRoute> ofApi(List<String> words) {
    if (words.equals(List.of("whoami-v2"))) {
      return Optional.of(of(Action.WHOAMI, Kind.MODEL, List.of()));
    }
    for (Kind kind : Kind.values()) {
      if (kind.plural.equals(word(words, 0))) {
        List<String> rest = from(words, 1);
        return action(rest).map(action -> of(action, kind, rest));
      }
    }
    return Optional.empty();
  }

  private static Optional<Action> action(List<String> words) {
    int count = words.size();
    if (count <= 2 || lacksOrg(words, "revision") || lacksOrg(words, "tree")) {
      return Optional.of(count == 0 ? Action.LIST : Action.INFO);
    }
    return Optional.ofNullable(
        switch (words.get(2)) {
          case "refs" -> count == 3 ? Action.REFS : null;
          case "auth-check" -> count == 3 ? Action.AUTH_CHECK : null;
          case "revision" -> count == 4 ? Action.INFO : null;
          case "commits" -> count == 4 ? Action.COMMITS : null;
          case "paths-info" -> count == 4 ? Action.PATHS_INFO : null;
          case "tree" -> count >= 4 ? Action.TREE : null;
          default -> null;
        });
  }

  private static Optional<HubRoute> ofDownload(List<String> all) {
    Kind kind = word(all, 0).equals(Kind.DATASET.plural) ? Kind.DATASET : Kind.MODEL;
    List<String> words = from(all, kind == Kind.DATASET ? 1 : 0);
    if (word(words, 2).equals("resolve") && words.size() >= 5) {
      return Optional.of(of(Action.RESOLVE, kind, words));
    }
    return Optional.of(of(Action.RESOLVE, kind, List.of()))
        .filter(_ -> word(words, 1).equals("resolve"));
  }

  /** Reads {@code ORG/NAME/VERB/REVISION/PATH}, of which any end may be missing. */
  private static HubRoute of(Action action, Kind kind, List<String> words) {
    boolean named = !(lacksOrg(words, "revision") || lacksOrg(words, "tree"));
    return new HubRoute(
        action,
        kind,
        RepositoryName.of(kind, word(words, 0), word(words, 1)).filter(_ -> named),
        words.size() > 3 ? words.get(3) : VersionIndex.MAIN,
        String.join("/", from(words, 4)));
  }

  /** The Hub has old names without an organization. Clients expect to learn that one is missing. */
  private static boolean lacksOrg(List<String> words, String verb) {
    return words.size() == 3
        && words.get(1).equals(verb)
        && !List.of("refs", "auth-check").contains(words.get(2));
  }

  private static String word(List<String> words, int index) {
    return index < words.size() ? words.get(index) : "";
  }

  private static List<String> from(List<String> words, int index) {
    return words.subList(Math.min(index, words.size()), words.size());
  }

  /** Returns the path of a download, relative to a hub's endpoint. */
  public static String download(RepositoryName name, String id, String path) {
    return name + "/resolve/" + id + "/" + Uris.encode(path, true);
  }
}
