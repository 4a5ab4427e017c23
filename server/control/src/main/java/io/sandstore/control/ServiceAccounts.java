package io.sandstore.control;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.sandstore.kubernetes.ApiServer;
import io.sandstore.node.TokenIssuer;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.net.http.HttpResponse;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;

/** Tokens of Kubernetes' service accounts, by TokenReview: each is user sa.NAMESPACE.NAME. */
final class ServiceAccounts implements TokenIssuer {

  /** A token that was made for somebody else could have been brought here by that one. */
  private static final String AUDIENCE = "sandstore";

  private static final String PREFIX = "system:serviceaccount:";
  private static final String REVIEWS = "/apis/authentication.k8s.io/v1/tokenreviews";

  /** A flood of logins is not passed on to the API server. */
  private final Semaphore asking = new Semaphore(4, true);

  @Override
  public String userOf(String token) throws IOException, InterruptedException {
    JsonNode status = review(token).path("status");
    String name = status.path("user").path("username").asText();
    boolean forUs = status.path("audiences").path(0).asText().equals(AUDIENCE);
    if (!status.path("authenticated").asBoolean() || !forUs || !name.startsWith(PREFIX)) {
      throw new PosixException(
          Errno.EACCES, "the token is not a valid service account token for audience " + AUDIENCE);
    }
    return "sa." + name.substring(PREFIX.length()).replace(':', '.'); // a namespace has no dot
  }

  private JsonNode review(String token) throws IOException, InterruptedException {
    ObjectMapper json = new ObjectMapper();
    String question =
        json.writeValueAsString(
            Map.of("spec", Map.of("token", token, "audiences", List.of(AUDIENCE))));
    if (!asking.tryAcquire(1, TimeUnit.SECONDS)) {
      throw new PosixException(Errno.EAGAIN, "too many token reviews are in flight: retry later");
    }
    try {
      HttpResponse<String> answer = ApiServer.send("POST", REVIEWS, "application/json", question);
      return switch (answer.statusCode()) {
        case 201 -> json.readTree(answer.body());
        case 403 ->
            throw new PosixException(
                Errno.EACCES,
                "nodes lack permission to review tokens: apply deploy/examples/token-review.yaml");
        default ->
            throw new IOException("the Kubernetes API server returned HTTP " + answer.statusCode());
      };
    } finally {
      asking.release();
    }
  }
}
