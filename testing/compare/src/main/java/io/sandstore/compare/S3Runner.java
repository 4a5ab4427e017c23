package io.sandstore.compare;

import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Runs the S3 workloads on one server. The client is wrk with presigned URLs, which leaves nearly
 * all CPU time to the server. Not thread-safe.
 */
final class S3Runner {

  private static final String BUCKET = "/compare";
  private static final int SECONDS_AT_SCALE_1 = 6;
  private static final Duration REQUEST_TIMEOUT = Duration.ofSeconds(60);
  private static final byte[] EMPTY = {};
  private static final Pattern RESULT =
      Pattern.compile("completed (\\d+) microseconds (\\d+) failed (\\d+)");

  /** Its arguments are the method, a file of request targets and a file with the body. */
  private static final String SCRIPT =
      """
      local method, body
      local targets, sent = {}, 0

      function init(arguments)
        method = arguments[1]
        for target in io.lines(arguments[2]) do table.insert(targets, target) end
        if method == "PUT" then body = assert(io.open(arguments[3], "rb")):read("*a") end
      end

      function request()
        sent = sent + 1
        return wrk.format(method, targets[sent % #targets + 1], nil, body)
      end

      function done(summary)
        local e = summary.errors
        print(string.format("completed %d microseconds %d failed %d", summary.requests,
          summary.duration, e.connect + e.read + e.write + e.status + e.timeout))
      end
      """;

  private final Rig rig;
  private final S3Endpoint endpoint;
  private final Set<S3Workload> workloads;
  private final double scale;

  S3Runner(Rig rig, S3Endpoint endpoint, Set<S3Workload> workloads, double scale) {
    this.rig = rig;
    this.endpoint = endpoint;
    this.workloads = workloads;
    this.scale = scale;
  }

  /** Waits for the server, then creates the bucket and the objects to read, and verifies them. */
  void prepare() throws IOException, InterruptedException {
    try (HttpClient http = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build()) {
      rig.await(() -> send(http, "PUT", BUCKET, EMPTY));
      // SeaweedFS creates buckets before all its volume servers have registered.
      rig.await(() -> send(http, "PUT", BUCKET + "/probe", content(1 << 16, 0)));
      for (S3Workload workload : workloads) {
        for (int key = 0; workload.reads() && key < workload.keys(scale); key++) {
          String path = path(workload, 0, key);
          byte[] content = content(workload.objectBytes, key);
          send(http, "PUT", path, content);
          if (!Arrays.equals(send(http, "GET", path, EMPTY), content)) {
            throw new IOException("GET " + endpoint + path + " returned other bytes than were put");
          }
        }
      }
    }
  }

  private byte[] send(HttpClient http, String method, String path, byte[] body)
      throws IOException, InterruptedException {
    HttpRequest request =
        HttpRequest.newBuilder(endpoint.presign(method, path))
            .method(method, HttpRequest.BodyPublishers.ofByteArray(body))
            .timeout(REQUEST_TIMEOUT)
            .build();
    HttpResponse<byte[]> response = http.send(request, HttpResponse.BodyHandlers.ofByteArray());
    if (response.statusCode() != 200) {
      throw new IOException(
          "%s %s%s returned HTTP %d: %s"
              .formatted(
                  method,
                  endpoint,
                  path,
                  response.statusCode(),
                  new String(response.body(), StandardCharsets.UTF_8)));
    }
    return response.body();
  }

  /** Runs each workload once, and fails if any request does. */
  Map<S3Workload, Double> round(int index) throws IOException {
    Map<S3Workload, Double> rates = new EnumMap<>(S3Workload.class);
    for (S3Workload workload : workloads) {
      rates.put(workload, workload.rate(requestsPerSecond(workload, index)));
    }
    rig.run("sync --file-system %s", rig.path("")); // or the next peer pays for deferred writes
    return rates;
  }

  private double requestsPerSecond(S3Workload workload, int round) throws IOException {
    List<String> targets = new ArrayList<>();
    for (int key = 0; key < workload.keys(scale); key++) {
      URI url = endpoint.presign(workload.method, path(workload, round, key));
      targets.add(url.getRawPath() + "?" + url.getRawQuery());
    }
    Path body =
        Files.write(
            rig.path("body"), workload.reads() ? EMPTY : content(workload.objectBytes, round));
    String output =
        rig.run(
            "wrk --threads 1 --connections %s --duration %s --timeout %s --script %s %s -- %s %s %s",
            workload.connections,
            Math.max(1, Math.round(SECONDS_AT_SCALE_1 * scale)),
            REQUEST_TIMEOUT.toSeconds(),
            Files.writeString(rig.path("requests.lua"), SCRIPT),
            endpoint.url(),
            workload.method,
            Files.write(rig.path("targets"), targets),
            body);
    Matcher result = RESULT.matcher(output);
    if (!result.find() || Long.parseLong(result.group(3)) > 0) {
      throw new IOException("%s on %s had errors:%n%s".formatted(workload, endpoint, output));
    }
    return Long.parseLong(result.group(1)) * 1e6 / Long.parseLong(result.group(2));
  }

  /** Every round reads the same objects and writes new ones. */
  private static String path(S3Workload workload, int round, int key) {
    return "%s/%s-%d/%d".formatted(BUCKET, workload, workload.reads() ? 0 : round, key);
  }

  /** Returns random bytes, because SeaweedFS would compress others. */
  private static byte[] content(int bytes, int seed) {
    byte[] content = new byte[bytes];
    new Random(seed).nextBytes(content);
    return content;
  }
}
