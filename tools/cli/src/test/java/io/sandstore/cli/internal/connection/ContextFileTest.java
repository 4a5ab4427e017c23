package io.sandstore.cli.internal.connection;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_16BE;
import static java.nio.charset.StandardCharsets.UTF_16LE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.sandstore.cli.internal.connection.Context.Setting;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ContextFileTest {

  /** The Python client's tests read it too. */
  private static final Path FIXTURE = Path.of("src/test/resources/formats/contexts-v1");

  private static final String MARK = Character.toString(0xfeff);
  private static final Context LAB = new Context("lab", Map.of(Setting.TARGET, "lab:9070"));
  private static final Context PROD =
      new Context(
          "prod",
          Map.of(
              Setting.TARGET, "node1:9070,[::1]:9071",
              Setting.CERTS, "/home/ann/my certs",
              Setting.S3_ENDPOINT, "https://node1:9000,https://node2:9000",
              Setting.S3_ACCESS_KEY, "ann",
              Setting.S3_SECRET_KEY, "it's #1 secret=",
              Setting.S3_CA_BUNDLE, "ca.pem",
              Setting.SOURCE, "kubernetes:minikube/default"));

  @TempDir Path home;

  private ContextFile file() {
    return ContextFile.require(Map.of("HOME", home.toString()));
  }

  private Contexts read(byte[] bytes) throws IOException {
    Files.deleteIfExists(file().path());
    file().update(before -> before); // Creates it with mode 600.
    Files.write(file().path(), bytes);
    return file().read();
  }

  private static String mode(Path path) throws IOException {
    return PosixFilePermissions.toString(Files.getPosixFilePermissions(path));
  }

  @Test
  void newFileIsPrivateAndEqualsTheFixture() throws IOException {
    file().update(before -> before.with(PROD).with(LAB).withCurrent("prod"));
    Path path = home.resolve(".config/sandstore/contexts");
    assertThat(path).hasSameBinaryContentAs(FIXTURE);
    assertThat(mode(path)).isEqualTo("rw-------");
    assertThat(mode(path.getParent())).isEqualTo("rwx------");
  }

  @Test
  void onlyAFileWithAChosenContextHasVersionTwo() throws IOException {
    Path second = FIXTURE.resolveSibling("contexts-v2");
    assertThat(read(Files.readAllBytes(FIXTURE)).isChosen()).isFalse();
    file().update(before -> before.withChosen("prod"));
    assertThat(file().path()).hasSameBinaryContentAs(second);
    assertThat(read(Files.readAllBytes(second)).isChosen()).isTrue();
    file().update(before -> before.withChosen("").withCurrent("prod"));
    assertThat(file().path()).hasSameBinaryContentAs(FIXTURE);
  }

  @Test
  void choiceIsReadHoweverAnEditorSavedIt() throws IOException {
    String saved = MARK + "version = 2 \r\nchosen\t=\t“true”\t\r\ncurrent = a\r\n[a]";
    assertThat(read(saved.getBytes(UTF_8)).isChosen()).isTrue();
    assertThat(read(saved.getBytes(UTF_16LE)).isChosen()).isTrue();
  }

  @Test
  void versionOneIsReadAndEditedHoweverAnEditorSavedIt() throws IOException {
    String text = Files.readString(FIXTURE);
    String windows = MARK + text.replace("\n", "\r\n");
    List<byte[]> variants =
        List.of(
            text.getBytes(UTF_8),
            windows.getBytes(UTF_8),
            windows.getBytes(UTF_16LE),
            windows.getBytes(UTF_16BE),
            text.replace("\n", "\r").strip().getBytes(UTF_8),
            text.replace("\n", " \t# note\n\n  ").getBytes(UTF_8),
            text.replace(" = ", Character.toString(0xa0) + "=\t").getBytes(UTF_8),
            text.replace("[prod]", "[ prod ]").replace("version = 1", "").getBytes(UTF_8),
            text.replace("s3_access_key = ", "S3-Access-Key=").getBytes(UTF_8),
            text.replace("\"it", "“it").replace("=\"", "=”").getBytes(UTF_8),
            ("# café\n" + text).getBytes(ISO_8859_1));
    for (byte[] variant : variants) {
      Contexts contexts = read(variant);
      assertThat(contexts.all()).containsExactly(PROD, LAB);
      assertThat(contexts.current()).isEqualTo("prod");
      file().update(before -> before.withCurrent("lab"));
      assertThat(file().read().all()).containsExactly(PROD, LAB);
      assertThat(file().read().current()).isEqualTo("lab");
    }
  }

  @Test
  void editsKeepCommentsAndOtherContexts() {
    Contexts before =
        new Contexts(
            "file", List.of("current = a", "[a]", "target = x", "# the lab", "[lab]", "certs=y"));
    assertThat(before.with(LAB).without("A").text())
        .isEqualTo("# the lab\n[lab]\ntarget = lab:9070\n");
  }

  @Test
  void malformedFileIsReportedByLineWithoutItsSecrets() {
    Map.of(
            "version = 3\n[a]\nnew = 1", "line 1: this release reads only versions 1 and 2",
            "[a]\nhunter2", "line 2: expected [NAME] or key = value",
            "[a]\nhunter2=", "line 2: unknown key",
            "[a]\ns3_secret_key = 'hunter2", "line 2: a quote is not closed",
            "[a]\ncerts = x\ncerts = hunter2", "line 3: certs is set twice",
            "[a]\n[A]", "line 2: context 'A' is defined twice",
            "[../a]", "line 1: a context's name",
            "[a]\ncurrent = a", "line 2: current must precede",
            "target = hunter2", "line 1: only version, current")
        .forEach(
            (text, message) ->
                assertThatIllegalArgumentException()
                    .isThrownBy(() -> read(text.getBytes(UTF_8)))
                    .withMessageContaining(message)
                    .withMessageNotContaining("hunter2"));
  }

  @Test
  void rejectedEditLeavesTheFileUnchanged() throws IOException {
    byte[] full = ("#".repeat(ContextFile.BYTES_MAX - 1) + "\n").getBytes(UTF_8);
    assertThat(read(full).all()).isEmpty();
    assertThatIllegalArgumentException()
        .isThrownBy(() -> file().update(before -> before.with(LAB)))
        .withMessageContaining("exceed the limit");
    assertThat(file().path()).hasBinaryContent(full);
  }

  @Test
  void numberOfContextsIsBounded() {
    List<String> lines =
        IntStream.range(0, Contexts.COUNT_MAX).mapToObj(i -> "[c" + i + "]").toList();
    Contexts full = new Contexts("file", lines);
    assertThatIllegalArgumentException()
        .isThrownBy(() -> full.with(LAB))
        .withMessageContaining("at most 1000");
  }

  @Test
  void valueThatWouldBeReadDifferentlyIsRejected() {
    for (String value : List.of("a\n[b]", "a' \" #b", "a" + Character.toString(0xa0) + "b")) {
      assertThatIllegalArgumentException()
          .isThrownBy(() -> Contexts.empty("file").with(LAB.with(Setting.CERTS, value)));
    }
  }

  @Test
  void secretThatOthersCanReadIsRejected() throws IOException {
    file().update(before -> before.with(PROD));
    Files.setPosixFilePermissions(file().path(), PosixFilePermissions.fromString("rw-r--r--"));
    assertThatIllegalArgumentException()
        .isThrownBy(() -> file().read())
        .withMessageContaining("chmod 600");
  }

  @Test
  void symbolicLinkStaysOne() throws IOException {
    Path real = Files.writeString(home.resolve("real"), "");
    Path link = Files.createSymbolicLink(home.resolve("link"), real);
    ContextFile.require(Map.of(ContextFile.VARIABLE, link.toString())).update(c -> c.with(LAB));
    assertThat(link).isSymbolicLink();
    assertThat(real).content().contains("[lab]");
  }

  @Test
  void environmentSelectsTheFile() {
    assertThat(ContextFile.of(Map.of())).isEmpty();
    assertThat(ContextFile.of(Map.of("HOME", "/h", ContextFile.VARIABLE, "off"))).isEmpty();
    assertThat(ContextFile.require(Map.of("HOME", "/h", "XDG_CONFIG_HOME", "/x")).path())
        .isEqualTo(Path.of("/x/sandstore/contexts"));
    ContextFile named = ContextFile.require(Map.of("HOME", "/h", ContextFile.VARIABLE, "~/d/f"));
    assertThat(named.resolve(PROD, Setting.S3_CA_BUNDLE)).contains(Path.of("/h/d/ca.pem"));
  }
}
