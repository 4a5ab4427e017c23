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
    assertThat(of("PUT", "key", "other", "x-amz-copy-source")).isEqualTo(Operation.COPY_OBJECT);
    assertThat(of("PUT", "key", "uploadId", "x-amz-copy-source")).isEqualTo(Operation.UPLOAD_PART);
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
