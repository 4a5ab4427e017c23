package io.sandstore.s3.internal.protocol;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class OperationTest {

  private static Operation of(String method, String key, String parameter, String header)
      throws S3Exception {
    Message message = new Message(method, "/", "", Map.of(header, List.of("value")));
    return Operation.of(new Exchange(message, "bucket", key, Map.of(parameter, ""), null, null));
  }

  @Test
  void methodTargetAndSubresourceSelectTheOperation() throws Exception {
    assertThat(of("HEAD", "key", "other", "host")).isEqualTo(Operation.GET_OBJECT);
    assertThat(of("GET", "", "versions", "host")).isEqualTo(Operation.LIST_OBJECTS);
    assertThat(of("PUT", "key", "", "host")).isEqualTo(Operation.PUT_OBJECT);
    assertThat(of("PUT", "key", "x-id", "x-amz-copy-source")).isEqualTo(Operation.COPY_OBJECT);
    assertThat(of("PUT", "key", "uploadId", "x-amz-copy-source")).isEqualTo(Operation.UPLOAD_PART);
  }

  @Test
  void unknownSubresourceIsRejectedAndEmptyOptionIsNot() throws Exception {
    for (String name : List.of("annotation", "lambdaArn", "replication-metrics", "future")) {
      for (String key : List.of("", "key")) {
        assertThatThrownBy(() -> of("GET", key, name, "authorization")).hasMessageContaining(name);
      }
    }
    for (String name : List.of("prefix", "delimiter", "key-marker", "max-keys", "x-id", "1699")) {
      assertThat(of("GET", "", name, "authorization")).isEqualTo(Operation.LIST_OBJECTS);
    }
    assertThat(of("GET", "", "events", "host")).isEqualTo(Operation.LISTEN_BUCKET_NOTIFICATION);
    assertThatThrownBy(() -> of("PUT", "key", "partNumber", "host"))
        .hasMessageContaining("uploadId");
  }

  @Test
  void subresourceWithoutARouteDoesNotAddressTheObject() {
    for (String name : List.of("abac", "retention", "renameObject", "policy", "versions")) {
      assertThatThrownBy(() -> of("DELETE", "key", name, "host"))
          .isInstanceOfSatisfying(
              S3Exception.class, e -> assertThat(e.error()).isEqualTo(S3Error.NOT_IMPLEMENTED));
    }
  }
}
