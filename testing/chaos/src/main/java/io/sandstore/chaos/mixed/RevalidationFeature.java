package io.sandstore.chaos.mixed;

import com.google.protobuf.ByteString;
import java.net.http.HttpResponse;
import java.util.HashMap;
import java.util.Map;

/** Acts as an HTTP cache in front of the gateway: 304 must mean that its copy is current. */
final class RevalidationFeature implements Feature {

  private final Map<String, HttpResponse<byte[]>> copies = new HashMap<>();

  @Override
  public int period() {
    return 25;
  }

  @Override
  public void run(World world) throws Exception {
    for (String path : world.model.files(world.scope)) {
      HttpResponse<byte[]> copy = copies.get(path);
      if (copy != null
          && ByteString.copyFrom(copy.body()).equals(world.model.get(path).contents())) {
        continue;
      }
      HttpResponse<byte[]> current = get(world, path, Map.of());
      copies.put(path, current);
      if (copy != null) {
        requireModified(world, path, Map.of("if-none-match", header(copy, "etag")));
        // Dates cannot tell two changes in one second apart.
        if (!header(copy, "last-modified").equals(header(current, "last-modified"))) {
          requireModified(world, path, Map.of("if-modified-since", header(copy, "last-modified")));
        }
      }
    }
  }

  private static String header(HttpResponse<byte[]> response, String name) {
    return response.headers().firstValue(name).orElseThrow();
  }

  private static void requireModified(World world, String path, Map<String, String> condition)
      throws Exception {
    world.journal.check(
        get(world, path, condition).statusCode() == 200,
        "GET " + path + " with " + condition + " returned 304 although the contents changed");
  }

  private static HttpResponse<byte[]> get(World world, String path, Map<String, String> headers)
      throws Exception {
    S3Client s3 = world.clients.s3(Actor.ADMIN);
    return new Reads(world)
        .query(
            s3,
            "GET " + path + " " + headers,
            true,
            () -> s3.gateway().send(Actor.ADMIN, "GET", path, ByteString.EMPTY, headers))
        .orElseThrow();
  }
}
