package io.sandstore.cli;

import io.sandstore.cli.internal.console.UiCommand;
import io.sandstore.client.SandstoreClient;
import io.sandstore.console.ConsoleServer;
import io.sandstore.s3.AccessKeys;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.time.Duration;
import java.util.SortedSet;
import java.util.TreeSet;

/** Calls every route of the web console, and lists its parameters, status and JSON fields. */
final class ConsoleSamples {

  /** Add new routes here. A request may depend on earlier ones. */
  private static final String REQUESTS =
      """
      GET /api/cluster
      GET /api/status
      POST /api/buckets/create?name=console
      GET /api/buckets/list
      POST /api/files/mkdir?path=/console/d
      POST /api/files/upload?path=/console/d/draft
      POST /api/files/upload?path=/console/d/draft&replace=true
      POST /api/files/cancel?upload=1
      POST /api/files/rename?path=/console/d/draft&to=/console/d/f
      GET /api/files/stat?path=/console/d/f
      GET /api/files/list?path=/console/d&after=a
      GET /api/files/search?path=/console&text=f
      GET /api/files/read?path=/console/d/f&offset=1&length=2
      GET /api/files/shard?path=/console/d/f&offset=0
      POST /api/files/download?path=/console/d/f
      POST /api/snapshots/create?path=/console&name=s
      GET /api/snapshots/list?path=/console
      GET /api/snapshots/below?path=/console
      POST /api/files/delete?path=/console/d/f
      GET /api/history/versions?path=/console/d/f
      GET /api/history/undoable
      GET /api/history/deleted?path=/console/d
      POST /api/history/undelete?path=/console/d/f&version=/console/.snapshots/s/d/f
      POST /api/history/replace?path=/console/d/f&version=/console/.snapshots/s/d/f
      GET /api/history/frozen?path=/console/.snapshots/s
      POST /api/snapshots/restore?path=/console&name=s
      POST /api/snapshots/delete?path=/console&name=s
      POST /api/workspaces/create?path=/console/d&to=/console/w
      POST /api/files/upload?path=/console/w/new
      GET /api/workspaces/list?path=/console
      GET /api/workspaces/plan?path=/console/w&ignored=false
      GET /api/workspaces/changes?plan=1&offset=0
      GET /api/workspaces/ignored?plan=1&index=0
      GET /api/workspaces/contents?plan=1&entry=new
      GET /api/workspaces/editable?plan=1&entry=new
      POST /api/workspaces/resolve?plan=1&entry=new&choice=none
      POST /api/workspaces/discard?path=/console/w
      POST /api/workspaces/create?path=/console/d&to=/console/w&bytes=1GiB&files=100
      GET /api/workspaces/plan?path=/console/w
      POST /api/workspaces/merge?plan=3
      POST /api/quotas/set?path=/console/d&bytes=1GiB&files=100
      POST /api/quotas/set?uid=4321&files=100
      GET /api/quotas/list?path=/console/d
      POST /api/quotas/remove?uid=4321
      GET /api/space/capacity
      GET /api/space/holders
      GET /api/space/usage?path=/console
      POST /api/users/create?name=visitor&role=reader&tree=/console/d
      GET /api/users/list
      POST /api/shares/set?path=/console&user=visitor&writes=false
      GET /api/shares/list?path=/console
      POST /api/shares/end?path=/console&user=visitor
      POST /api/keys/create?user=visitor
      GET /api/keys/list
      POST /api/keys/revoke?name=missing
      POST /api/users/revoke?name=visitor
      POST /api/files/delete?path=/console/d&recursive=true
      POST /api/buckets/delete?name=console
      """;

  /** Its fields depend on the cluster's health. Those of {@code status --json} are recorded. */
  private static final String STATUS = "GET /api/status";

  /** The body of every upload, which is an empty tar archive. */
  private static final byte[] UPLOAD = new byte[1024];

  private ConsoleSamples() {}

  /** Returns entries for {@link Surface}. */
  static SortedSet<String> of(SampleCluster cluster) throws IOException, InterruptedException {
    String[] key = cluster.accessKey.split(" ", 2);
    var options = new ConsoleServer.Options("sample", "/", () -> AccessKeys.of(key[0], key[1]), 0);
    SortedSet<String> entries = new TreeSet<>();
    try (SandstoreClient client = cluster.client();
        ConsoleServer console = UiCommand.serve(client, options);
        HttpClient http = HttpClient.newHttpClient()) {
      for (String line : REQUESTS.lines().toList()) {
        String route = line.split("\\?", 2)[0];
        HttpResponse<String> response = http.send(request(console, line), BodyHandlers.ofString());
        if (!response.body().contains("NO_ROUTE")) {
          entries.add("route console " + line + " " + response.statusCode());
        }
        if (!route.equals(STATUS)
            && response.headers().firstValue("Content-Type").orElse("").contains("json")) {
          entries.addAll(JsonFields.in("json console " + route, response.body()));
        }
      }
    }
    return entries;
  }

  private static HttpRequest request(ConsoleServer console, String line) {
    String[] words = line.split(" ", 2);
    return HttpRequest.newBuilder(URI.create(console.origin() + words[1]))
        .method(
            words[0],
            line.contains("/upload") ? BodyPublishers.ofByteArray(UPLOAD) : BodyPublishers.noBody())
        .header("Authorization", "Bearer " + console.token())
        .timeout(Duration.ofMinutes(2))
        .build();
  }
}
