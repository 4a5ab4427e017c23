package io.sandstore.s3.internal.origin;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class BucketRegionsTest {

  private static final String VIRGINIA = "https://s3.us-east-1.amazonaws.com";
  private static final String IRELAND = "https://s3.eu-west-1.amazonaws.com";

  @Test
  void onlyAmazonsEndpointFollowsTheRegion() {
    assertThat(BucketRegions.endpoint(VIRGINIA, "eu-west-1")).isEqualTo(IRELAND);
    assertThat(BucketRegions.endpoint("https://s3.amazonaws.com", "eu-west-1")).isEqualTo(IRELAND);
    assertThat(BucketRegions.endpoint(VIRGINIA, "s3")).isEqualTo(VIRGINIA);
    assertThat(BucketRegions.endpoint(VIRGINIA + ".example", "eu-west-1"))
        .isEqualTo(VIRGINIA + ".example");
  }

  @Test
  void regionsOfOnePartitionAreOneStore() {
    assertThat(BucketRegions.isSameStore(VIRGINIA, IRELAND)).isTrue();
    assertThat(BucketRegions.isSameStore(VIRGINIA, "https://s3.us-gov-west-1.amazonaws.com"))
        .isFalse();
    assertThat(BucketRegions.isSameStore(VIRGINIA, "https://s3.cn-north-1.amazonaws.com.cn"))
        .isFalse();
    assertThat(BucketRegions.isSameStore("https://a.example", "https://b.example")).isFalse();
  }
}
