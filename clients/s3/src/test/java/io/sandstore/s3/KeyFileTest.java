package io.sandstore.s3;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class KeyFileTest {

  @TempDir Path directory;

  private AccessKeys read(String text, Charset charset) throws IOException {
    Path file = Files.write(directory.resolve("keys"), text.getBytes(charset));
    Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-------"));
    return AccessKeys.read(file);
  }

  private String secret(String text, String key) throws Exception {
    return read(text, UTF_8).with(Optional.empty()).require(key).secret();
  }

  @Test
  void quotesCommentsAndByteOrderMarkAreNotPartOfASecret() throws Exception {
    for (String text :
        List.of(
            (char) 0xfeff + "ann s3cr3t\r\n",
            "ann \"s3cr3t\"",
            "'ann'\t's3cr3t' # mine",
            "# KEY SECRET\nann s3cr3t #mine")) {
      assertThat(secret(text, "ann")).as(text).isEqualTo("s3cr3t");
    }
    assertThat(secret("ann \"#a b\"", "ann")).isEqualTo("#a b");
  }

  @Test
  void shellSyntaxDoesNotBecomeAGuessableKey() throws Exception {
    for (String line :
        List.of(
            "ann $S3_PW",
            "ann \"${pw}\"",
            "ann \"$(cat f)\"",
            "export ann=pw",
            "set -eu",
            ". ./env")) {
      assertThatThrownBy(() -> read(line, UTF_8), "%s", line)
          .hasMessageContaining("line 1: no shell reads");
    }
    assertThat(secret("ann '$S3_PW'", "ann")).isEqualTo("$S3_PW");
    assertThat(secret("ann $x7Tq$9z", "ann")).isEqualTo("$x7Tq$9z");
  }

  @Test
  void secretsOfEarlierReleasesKeepTheirValue() throws Exception {
    assertThat(secret("ann a#b'c\"/+=", "ann")).isEqualTo("a#b'c\"/+=");
    assertThat(secret("key secret", "key")).isEqualTo("secret");
    assertThat(secret("accesskey secretkey", "accesskey")).isEqualTo("secretkey");
    assertThat(secret("mykey mysecret\nann s3cr3t", "mykey")).isEqualTo("mysecret");
    assertThat(secret("user password", "user")).isEqualTo("password");
    assertThat(secret("ann password\nuser s3cr3t", "ann")).isEqualTo("password");
  }

  @Test
  void lineThatIsNoKeyIsRejectedWithItsPlaceButNotItsText() {
    for (String line :
        List.of(
            "KEY SECRET",
            "key secret",
            "AccessKeyId SecretAccessKey",
            "ACCESS_KEY <secret-key>",
            "Access keys",
            "key,secret",
            "key, secret",
            "Access Secret",
            "AccessKeyId AccessKeySecret",
            "Login Password",
            "USER KEY",
            "AK SK",
            "--- ------",
            "aws_secret_access_key hunter2",
            "export AWS_SECRET_ACCESS_KEY=hunter2",
            "bob #hunter2",
            "bob \"hunter2",
            "bob \"\"",
            "bob = hunter2",
            "bob hunter2é")) {
      assertThatThrownBy(() -> read(line + "\nann s3cr3t\n", ISO_8859_1))
          .as(line)
          .isInstanceOf(IOException.class)
          .hasMessageContainingAll(directory.resolve("keys").toString(), "line 1")
          .hasMessageNotContaining("hunter2");
    }
    assertThatThrownBy(() -> read("KEY SECRET", UTF_8)).hasMessageContaining("heading");
  }
}
