package io.sandstore.sim.writes;

import static io.sandstore.s3.internal.store.TestBucket.NAME;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.SandstoreClient;
import io.sandstore.s3.internal.store.ObjectStore;
import io.sandstore.s3.internal.store.TestBucket;
import io.sandstore.sim.CalmCluster;
import io.sandstore.wire.Header;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Counts the requests that the gateway sends for common S3 operations. */
class ObjectRequestsTest {

  private final List<Header> requests = new ArrayList<>();

  private String cost(TestBucket bucket, TestBucket.Use operation) throws Exception {
    requests.clear();
    operation.run(bucket);
    return "%d queries, %d commits"
        .formatted(
            requests.stream().filter(Header::hasAsk).count(),
            requests.stream().filter(Header::hasMutate).count());
  }

  @Test
  void plainOperationsPayNothingForDirectories() throws Exception {
    CalmCluster cluster = new CalmCluster(Map.of());
    cluster.run(
        host -> {
          cluster.awaitAll(host);
          try (SandstoreClient client = CalmCluster.client(host)) {
            client.mkdir("/" + NAME, 0755);
            TestBucket bucket = new TestBucket(host, client, new ObjectStore(client, "/"));
            bucket.put("d/first");
            cluster.observe(
                sent -> {
                  if (sent.from().name.equals("client")) {
                    requests.add(sent.header());
                  }
                });
            assertThat(
                    List.of(
                        "create: " + cost(bucket, b -> b.put("d/x")),
                        "overwrite: " + cost(bucket, b -> b.put("d/x")),
                        "get: " + cost(bucket, b -> b.store().open(NAME, "d/x").close()),
                        "head: " + cost(bucket, b -> b.store().find(NAME, "d/x")),
                        "missing: " + cost(bucket, b -> b.store().find(NAME, "d/y")),
                        "list: " + cost(bucket, b -> b.keys("")),
                        "list prefix: " + cost(bucket, b -> b.keys("d/")),
                        "delete: " + cost(bucket, b -> b.delete("d/x")),
                        "new prefix: " + cost(bucket, b -> b.put("e/x"))))
                .containsExactly(
                    "create: 0 queries, 1 commits",
                    "overwrite: 0 queries, 1 commits",
                    "get: 1 queries, 0 commits",
                    "head: 1 queries, 0 commits",
                    "missing: 2 queries, 0 commits",
                    "list: 2 queries, 0 commits",
                    "list prefix: 2 queries, 0 commits",
                    "delete: 4 queries, 1 commits",
                    "new prefix: 2 queries, 3 commits");
          }
        });
  }
}
