package io.sandstore.s3.internal.hub;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import io.sandstore.client.AccountBook;
import io.sandstore.client.SandstoreClient;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.s3.internal.bucket.BucketSettings;
import io.sandstore.s3.internal.object.Objects;
import io.sandstore.s3.internal.protocol.Exchange;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.protocol.S3Exception;
import io.sandstore.trees.model.Repository;
import io.sandstore.trees.model.RepositoryName;
import io.sandstore.trees.model.VersionIndex;
import io.sandstore.trees.model.VersionIndex.Version;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Answers the read routes of the Hugging Face Hub, with the permissions of the token's user.
 * Thread-safe.
 *
 * <p>The list of discussions must stay an error. After an empty one, transformers would send the
 * user's token to a public service that converts weights.
 */
public final class HubRoutes {

  private final SandstoreClient own;
  private final AccountBook accounts;
  private final HubTokens tokens;
  private final Objects objects;

  /**
   * The versions that a user has found in a repository's index within the last second, by ID. A
   * download by ID then skips the index: opening the file detects a deletion or a revocation.
   */
  private final BucketSettings.Loader<Map<String, Version>> listed;

  public HubRoutes(SandstoreClient own, BucketSettings settings, Objects objects) {
    this.own = own;
    this.accounts = new AccountBook(own);
    this.tokens = new HubTokens(accounts, settings);
    this.objects = objects;
    this.listed = settings.cached(_ -> new ConcurrentHashMap<>());
  }

  public void answer(HubRoute route, Exchange exchange) throws IOException {
    exchange.set("Cache-Control", "private, no-cache");
    String user = tokens.requireUser(exchange.header("authorization"));
    SandstoreClient client = accounts.as(user, 0);
    switch (route.action()) {
      case WHOAMI -> send(exchange, HubDocuments.user(user));
      case LIST -> send(exchange, list(route.kind(), exchange, client));
      default -> {
        Repository repository =
            new Repository(client, route.repository().orElseThrow(HubRoutes::noRepository));
        answer(
            route, exchange, repository, listed.load(user + " " + repository.name().directory()));
      }
    }
  }

  private void answer(
      HubRoute route, Exchange exchange, Repository repository, Map<String, Version> recent)
      throws IOException {
    Version known = recent.get(route.revision());
    if (known != null && route.action() == HubRoute.Action.RESOLVE) {
      new VersionRequest(exchange, repository, known).download(route, objects);
      return;
    }
    VersionIndex index = repository.visibleIndex().orElseThrow(HubRoutes::noRepository);
    Version version = index.find(route.revision()).orElseThrow(VersionRequest::noRevision);
    recent.put(version.id(), version);
    VersionRequest request = new VersionRequest(exchange, repository, version);
    switch (route.action()) {
      case AUTH_CHECK -> send(exchange, JsonNodeFactory.instance.objectNode());
      case REFS -> send(exchange, HubDocuments.refs(index));
      case COMMITS -> send(exchange, HubDocuments.commits(index, version));
      case INFO -> send(exchange, request.info());
      case TREE -> send(exchange, request.tree(route.path()));
      case PATHS_INFO -> send(exchange, request.pathsInfo());
      case RESOLVE -> request.download(route, objects);
      case WHOAMI, LIST -> throw new IllegalArgumentException("not about a repository");
    }
  }

  /** The same for a name that is missing and for one that the user may not read. */
  private static S3Exception noRepository() {
    return S3Error.HUB_NO_REPOSITORY.with("the repository does not exist, or you may not read it");
  }

  /** A user may only pass through the directories above a shared one, so the gateway lists them. */
  private ArrayNode list(RepositoryName.Kind kind, Exchange exchange, SandstoreClient client)
      throws IOException {
    String search = exchange.parameter("search").toLowerCase(Locale.ROOT);
    ArrayNode all = JsonNodeFactory.instance.arrayNode();
    for (RepositoryName name : Repository.names(own, kind, exchange.parameter("author"))) {
      if (name.id().toLowerCase(Locale.ROOT).contains(search)) {
        Attempts.get(new Repository(client, name)::visibleIndex, Errno.EINVAL) // A damaged index.
            .flatMap(index -> index)
            .flatMap(index -> index.find(VersionIndex.MAIN))
            .ifPresent(main -> all.add(HubDocuments.repository(name, main)));
      }
    }
    return all;
  }

  private static void send(Exchange exchange, JsonNode document) throws IOException {
    exchange.answer(200, "application/json", document.toString().getBytes(UTF_8));
  }
}
