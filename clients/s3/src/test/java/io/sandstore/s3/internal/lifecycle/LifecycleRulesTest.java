package io.sandstore.s3.internal.lifecycle;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.FileStat;
import io.sandstore.s3.internal.protocol.S3Exception;
import io.sandstore.s3.internal.store.Attributes;
import io.sandstore.s3.internal.store.StoredObject;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Parsing lifecycle rules, and the dates that follow from them. */
class LifecycleRulesTest {

  private static final String ON = "<Status>Enabled</Status>";
  private static final String DAY = "<Expiration><Days>1</Days></Expiration>";
  private static final String TAG = "<Tag><Key>k</Key><Value>v</Value></Tag>";
  private static final String ABORT =
      "<AbortIncompleteMultipartUpload><DaysAfterInitiation>2</DaysAfterInitiation>"
          + "</AbortIncompleteMultipartUpload>";
  private static final Instant NOON = Instant.parse("2030-01-15T12:00:00Z");

  private static List<LifecycleRule> parse(String... rules) throws S3Exception {
    return LifecycleXml.parse(document(rules));
  }

  private static StoredObject object(long size, Instant modified, Map<String, String> tags) {
    return new StoredObject("/b/k", file(size, modified), new Attributes(Map.of(), Map.of(), tags));
  }

  private static byte[] document(String... rules) {
    String xml = "<Rule>" + String.join("</Rule><Rule>", rules) + "</Rule>";
    return ("<LifecycleConfiguration>" + xml + "</LifecycleConfiguration>").getBytes(UTF_8);
  }

  private static FileStat file(long size, Instant modified) {
    return new FileStat(
        2,
        FileStat.Type.FILE,
        0644,
        0,
        0,
        size,
        1,
        0,
        modified.toEpochMilli(),
        NOON.toEpochMilli(),
        0,
        0,
        0,
        0);
  }

  @Test
  void writtenRulesParseToTheSameRules() throws Exception {
    byte[] sent =
        document(
            ON + "<Prefix>a&amp;b/</Prefix>" + DAY + ABORT,
            "<Status>Disabled</Status><Filter/>" + ABORT,
            ON
                + "<Filter>"
                + TAG
                + "</Filter><Expiration><Date>2030-01-01T00:00:00.000Z</Date></Expiration>",
            "<ID>"
                + "i".repeat(LifecycleXml.ID_LENGTH_MAX)
                + "</ID>"
                + ON
                + DAY
                + "<Filter><And><Prefix>p</Prefix>"
                + TAG
                + "<ObjectSizeGreaterThan>0</ObjectSizeGreaterThan></And></Filter>");
    byte[] stored = LifecycleXml.normalize(sent);
    List<LifecycleRule> rules = LifecycleXml.parse(stored);
    assertThat(rules).hasSize(4).noneMatch(rule -> rule.id().isEmpty());
    assertThat(LifecycleXml.parse(stored)).isEqualTo(rules);
    assertThat(rules)
        .usingRecursiveComparison()
        .ignoringFields("id")
        .isEqualTo(LifecycleXml.parse(sent));
  }

  @ParameterizedTest
  @CsvSource({
    "MalformedXML," + ON + DAY,
    "MalformedXML,<Status>enabled</Status><Filter/>" + DAY,
    "MalformedXML," + ON + DAY + "<Filter/><Prefix>a</Prefix>",
    "MalformedXML," + ON + DAY + "<Filter>logs/</Filter>",
    "MalformedXML," + ON + DAY + "<Filter><Suffix>.tmp</Suffix></Filter>",
    "MalformedXML," + ON + DAY + "<Filter><Prefix><Key>a</Key></Prefix></Filter>",
    "MalformedXML," + ON + DAY + "<Filter><Prefix/><Prefix>a</Prefix></Filter>",
    "MalformedXML," + ON + DAY + "<Filter><Prefix>a</Prefix><And/></Filter>",
    "InvalidArgument," + ON + "<Filter/><Expiration><Days>0</Days></Expiration>",
    "InvalidArgument," + ON + "<Filter/><Expiration><Date>2030-01-01T10:00:00Z</Date></Expiration>",
    "InvalidArgument," + ON + DAY + "<Filter><ObjectSizeLessThan/></Filter>",
    "InvalidRequest," + ON + "<Filter/>",
    "InvalidRequest," + ON + ABORT + "<Filter>" + TAG + "</Filter>",
    "NotImplemented," + ON + DAY + "<Filter/><Transition/>",
    "NotImplemented," + ON + DAY + "<Filter/><NoncurrentVersionExpiration/>",
  })
  void ruleThatCannotBeFollowedExactlyIsRejected(String code, String rule) {
    assertThatThrownBy(() -> parse(rule))
        .isInstanceOfSatisfying(S3Exception.class, e -> assertThat(e.error().code).isEqualTo(code));
  }

  @Test
  void idsMustBeUniqueAndShort() {
    String rest = ON + DAY + "<Filter/>";
    assertThatThrownBy(() -> parse("<ID>a</ID>" + rest, "<ID>a</ID>" + rest))
        .hasMessage("two rules have the ID a");
    assertThatThrownBy(() -> parse("<ID>" + "i".repeat(256) + "</ID>" + rest))
        .hasMessageContaining("the limit is 255");
  }

  @Test
  void objectThatMeetsEveryConditionExpiresAtMidnightAfterItsLastChange() throws Exception {
    LifecycleRule rule =
        parse(
                ON
                    + DAY
                    + "<Filter><And><Prefix>p/</Prefix>"
                    + TAG
                    + "<ObjectSizeGreaterThan>1</ObjectSizeGreaterThan>"
                    + "<ObjectSizeLessThan>3</ObjectSizeLessThan></And></Filter>")
            .getFirst();
    Map<String, String> tags = Map.of("k", "v", "other", "x");
    Instant due = Instant.parse("2030-01-17T00:00:00Z");
    assertThat(rule.expiry("p/x", object(2, NOON, tags))).contains(due);
    assertThat(rule.expiry("p/x", object(2, Instant.EPOCH, tags))).contains(due);
    assertThat(rule.expiry("q/x", object(2, NOON, tags))).isEmpty();
    assertThat(rule.expiry("p/x", object(1, NOON, tags))).isEmpty();
    assertThat(rule.expiry("p/x", object(3, NOON, tags))).isEmpty();
    assertThat(rule.expiry("p/x", object(2, NOON, Map.of("k", "w")))).isEmpty();
  }

  @Test
  void headerNamesTheEarliestRuleAndRefreshesInTheBackground() throws Exception {
    AtomicReference<List<LifecycleRule>> rules =
        new AtomicReference<>(
            parse(
                ON + "<Filter/><Expiration><Days>9</Days></Expiration>",
                "<ID>a \"b\"</ID>" + ON + "<Filter/>" + DAY));
    AtomicLong nanos = new AtomicLong();
    List<Runnable> background = new ArrayList<>();
    ExpirationHeader header = new ExpirationHeader(_ -> rules.get(), nanos::get, background::add);
    StoredObject object = new StoredObject("/b/k", file(1, NOON), Attributes.NONE);
    String expected = "expiry-date=\"Thu, 17 Jan 2030 00:00:00 GMT\", rule-id=\"a%20%22b%22\"";
    for (int i = 0; i < ExpirationHeader.BUCKETS_MAX; i++) {
      assertThat(header.value("b" + i, "k", object)).contains(expected);
    }
    assertThat(header.value("too-many", "k", object)).isEmpty();
    nanos.set(ExpirationHeader.UNUSED_AFTER.toNanos());
    assertThat(header.value("b0", "k", object)).contains(expected);
    assertThat(header.value("too-many", "k", object)).contains(expected);

    rules.set(List.of());
    assertThat(header.value("b0", "k", object)).contains(expected);
    assertThat(background).hasSize(1);
    background.getFirst().run();
    assertThat(header.value("b0", "k", object)).isEmpty();
  }
}
