package io.sandstore.s3.internal.bucket;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.s3.internal.protocol.S3Exception;
import java.util.List;
import org.junit.jupiter.api.Test;

class CorsRuleTest {

  private static final String RULE =
      "<CORSRule><AllowedOrigin>https://*.a.test</AllowedOrigin><AllowedMethod>PUT</AllowedMethod>"
          + "<AllowedHeader>X-Amz-*</AllowedHeader><MaxAgeSeconds>60</MaxAgeSeconds></CORSRule>";

  private static List<CorsRule> parse(String rules) throws S3Exception {
    return CorsRule.parse(("<CORSConfiguration>" + rules + "</CORSConfiguration>").getBytes(UTF_8));
  }

  @Test
  void originMethodAndEveryHeaderMustMatch() throws Exception {
    CorsRule rule = parse(RULE).getFirst();
    assertThat(rule.allows("https://www.a.test", "PUT", List.of("x-amz-date"))).isTrue();
    assertThat(rule.allows("https://www.a.test.b.test", "PUT", List.of())).isFalse();
    assertThat(rule.allows("http://www.a.test", "PUT", List.of())).isFalse();
    assertThat(rule.allows("https://www.a.test", "GET", List.of())).isFalse();
    assertThat(rule.allows("https://www.a.test", "PUT", List.of("x-amz-date", "range"))).isFalse();
  }

  @Test
  void storedFormHasTheSameRules() throws Exception {
    List<CorsRule> rules = parse(RULE.repeat(CorsRule.RULES_MAX));
    assertThat(CorsRule.parse(CorsRule.xml(rules).bytes())).isEqualTo(rules);
  }

  @Test
  void invalidRulesAreRejected() {
    for (String rules :
        List.of(
            "",
            RULE.repeat(CorsRule.RULES_MAX + 1),
            RULE.replace("PUT", "PATCH"),
            RULE.replace("https", "*"),
            RULE.replace("60", "soon"),
            RULE.replace("X-Amz-*", "a&#10;b"),
            RULE.replace("AllowedHeader", "AllowedHeaders"),
            RULE.replace("AllowedOrigin", "AllowedHeader"))) {
      assertThatThrownBy(() -> parse(rules)).as(rules).isInstanceOf(S3Exception.class);
    }
  }
}
