package io.sandstore.s3.internal.lifecycle;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;

import com.code_intelligence.jazzer.junit.FuzzTest;
import io.sandstore.fuzz.Bounds;
import io.sandstore.fuzz.Seeds;
import io.sandstore.s3.internal.protocol.S3Exception;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/** The stored form of a lifecycle configuration has the rules that the client sent. */
@Tag("slow")
class LifecycleFuzzTest {

  static Stream<Arguments> configurations() throws Exception {
    String configuration =
        """
        <LifecycleConfiguration xmlns="http://s3.amazonaws.com/doc/2006-03-01/">
          <Rule><ID>logs &amp; é</ID><Status>Enabled</Status>
            <Filter><And><Prefix>logs/</Prefix><Tag><Key>k</Key><Value>v</Value></Tag>
              <ObjectSizeGreaterThan>1</ObjectSizeGreaterThan>
              <ObjectSizeLessThan>99</ObjectSizeLessThan></And></Filter>
            <Expiration><Days>30</Days></Expiration></Rule>
          <Rule><Status>Disabled</Status><Prefix><![CDATA[tmp/]]></Prefix>
            <Expiration><Date>2030-01-01T00:00:00Z</Date></Expiration>
            <AbortIncompleteMultipartUpload><DaysAfterInitiation>7</DaysAfterInitiation>
            </AbortIncompleteMultipartUpload></Rule>
        </LifecycleConfiguration>
        """;
    return Seeds.accepted(LifecycleFuzzTest::store, Seeds.asSaved(configuration));
  }

  @MethodSource("configurations")
  @FuzzTest
  void configuration(byte[] data) throws Exception {
    Bounds.check(LifecycleFuzzTest::store, data, S3Exception.class);
  }

  private static void store(byte[] document) throws S3Exception {
    byte[] stored = LifecycleXml.normalize(document);
    assertThat(assertDoesNotThrow(() -> LifecycleXml.normalize(stored))).isEqualTo(stored);
    assertThat(withoutIds(stored)).isNotEmpty().isEqualTo(withoutIds(document));
  }

  /** Omits the IDs, because a missing one is random. */
  private static List<LifecycleRule> withoutIds(byte[] document) throws S3Exception {
    return LifecycleXml.parse(document).stream()
        .map(r -> new LifecycleRule("", r.enabled(), r.filter(), r.days(), r.date(), r.abortDays()))
        .toList();
  }
}
