package io.sandstore.s3.internal.server;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.s3.internal.store.ObjectStore;
import io.sandstore.s3.internal.store.TestBucket;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Details of responses on which Terraform and AWS's CRT clients depend. */
class ClientExpectationsTest {

  private static final String MINIMUM_SIZE = "x-amz-transition-default-minimum-object-size";
  private static final String TAGS =
      "<Tag><Key>z</Key><Value> 1</Value></Tag><Tag><Key>a</Key><Value></Value></Tag>";

  @Test
  void lifecycleConfigurationIsReturnedAsSent() throws Exception {
    StringBuilder rules = new StringBuilder();
    for (String filter :
        List.of(
            "",
            "<Prefix></Prefix>",
            "<And><Prefix>p</Prefix></And>",
            "<And><Prefix></Prefix>" + TAGS + "</And>")) {
      rules
          .append("<Rule><ID>%d</ID><Filter>%s</Filter>".formatted(rules.length(), filter))
          .append("<Status>Enabled</Status><Expiration><Days>7</Days>")
          .append(
              "<ExpiredObjectDeleteMarker>false</ExpiredObjectDeleteMarker></Expiration></Rule>");
    }
    String document = "<LifecycleConfiguration>" + rules + "</LifecycleConfiguration>";
    TestBucket.run(
        bucket -> {
          for (String size : List.of("all_storage_classes_128K", "varies_by_storage_class", "")) {
            new SimRequest(bucket.store(), "PUT", "?lifecycle")
                .with(MINIMUM_SIZE, size)
                .body(document)
                .ok();
            SimRequest.Reply found = new SimRequest(bucket.store(), "GET", "?lifecycle").ok();
            assertThat(found.body()).endsWith(rules + "</LifecycleConfiguration>");
            assertThat(found.header(MINIMUM_SIZE))
                .isEqualTo(size.isEmpty() ? "all_storage_classes_128K" : size);
          }
          assertThat(
                  new SimRequest(bucket.store(), "PUT", "?lifecycle")
                      .with(MINIMUM_SIZE, "1")
                      .body(document)
                      .outcome())
              .isEqualTo("InvalidArgument");
        });
  }

  @Test
  void createBucketStoresItsTagsOrCreatesNothing() throws Exception {
    TestBucket.run(
        bucket -> {
          bucket.client().rmdir(TestBucket.path(""));
          assertThat(create(bucket, TAGS + TAGS).outcome()).isEqualTo("InvalidTag");
          assertThat(new SimRequest(bucket.store(), "HEAD", "").outcome())
              .isEqualTo("NoSuchBucket");
          create(bucket, TAGS).ok();
          new SimRequest(bucket.store(), "PUT", "").ok();
          assertThat(new SimRequest(bucket.store(), "GET", "?tagging").ok().all("Key"))
              .containsExactly("a", "z");
        });
  }

  private static SimRequest create(TestBucket bucket, String tags) {
    return new SimRequest(bucket.store(), "PUT", "")
        .body("<CreateBucketConfiguration><Tags>" + tags + "</Tags></CreateBucketConfiguration>");
  }

  @Test
  void unsatisfiableRangeReportsTheObjectSize() throws Exception {
    TestBucket.run(
        bucket -> {
          for (int size : new int[] {0, 3}) {
            new SimRequest(bucket.store(), "PUT", "k").body("x".repeat(size)).ok();
            SimRequest.Reply reply =
                new SimRequest(bucket.store(), "GET", "k")
                    .with("range", "bytes=" + size + "-9")
                    .send();
            assertThat(reply.outcome()).isEqualTo("InvalidRange");
            assertThat(reply.body()).contains("ActualObjectSize=" + size);
            assertThat(reply.header("Content-Range")).isEqualTo("bytes */" + size);
          }
        });
  }

  @Test
  void bucketInACacheOutlivesItsObjects() throws Exception {
    TestBucket.run(
        bucket -> {
          bucket.client().mkdirs("/cache/s3");
          bucket.client().xattrs("/cache").set("user.sandstore.cache", "ttl=1".getBytes(UTF_8));
          ObjectStore store = new ObjectStore(bucket.client(), "/cache/s3");
          new SimRequest(store, "PUT", "").ok();
          new SimRequest(store, "PUT", "k").body("x").ok();
          bucket.host().clock().sleep(Duration.ofSeconds(50));
          assertThat(new SimRequest(store, "GET", "k").outcome()).isEqualTo("NoSuchKey");
          new SimRequest(store, "PUT", "k").body("x").ok();
        });
  }

  @Test
  void createBucketKeepsTheTagsOfAnExistingBucket() throws Exception {
    TestBucket.run(
        bucket -> {
          bucket.client().rmdir(TestBucket.path(""));
          create(bucket, TAGS).ok();
          create(bucket, "<Tag><Key>other</Key><Value>1</Value></Tag>").ok();
          assertThat(new SimRequest(bucket.store(), "GET", "?tagging").ok().all("Key"))
              .containsExactly("a", "z");
        });
  }
}
