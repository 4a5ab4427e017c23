package io.sandstore.integration.console;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import io.sandstore.client.AttributeChange;
import io.sandstore.client.Quotas;
import io.sandstore.client.Snapshots;
import io.sandstore.client.Workspaces;
import io.sandstore.integration.Browser;
import io.sandstore.integration.GitMirror;
import io.sandstore.integration.TestCluster;
import io.sandstore.integration.s3.S3Door;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.s3.Gateway;
import io.sandstore.wire.Errno;
import java.awt.image.BufferedImage;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.Writer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import javax.imageio.ImageIO;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.S3Client;

/** Tests each flow of the console in Chromium, and saves screenshots of it. */
@Tag("long")
@Tag("browser")
@Timeout(600)
class ConsoleBrowserTest {
  @TempDir static Path directory;
  private static ConsoleCluster store;
  private static Browser browser;
  private static ConsolePage page;
  private static Path downloads;

  @BeforeAll
  static void start() throws Exception {
    store = new ConsoleCluster(directory.resolve("cluster"));
    browser = new Browser(directory.resolve("browser"));
    page = new ConsolePage(browser);
    downloads = Files.createDirectories(directory.resolve("downloads"));
    browser.downloadTo(downloads);
  }

  @AfterAll
  static void stop() throws Exception {
    try {
      browser.close();
    } finally {
      store.close();
    }
  }

  @BeforeEach
  void signIn() throws Exception {
    browser.resize(1280, 900);
    browser.open("about:blank");
    browser.open(store.server.link());
    page.awaitText("Health:");
  }

  private static byte[] gradient(int size) throws IOException {
    BufferedImage image = new BufferedImage(size, size, BufferedImage.TYPE_INT_RGB);
    for (int y = 0; y < size; y++) {
      for (int x = 0; x < size; x++) {
        image.setRGB(x, y, 0xd00000 | ((255 * x / size) << 8) | (255 * y / size));
      }
    }
    ByteArrayOutputStream png = new ByteArrayOutputStream();
    ImageIO.write(image, "png", png);
    return png.toByteArray();
  }

  private static void awaitImage(int width) throws Exception {
    page.awaitTrue("document.querySelector('.preview img')?.naturalWidth === " + width);
  }

  @Test
  void overviewShowsNodesAndLiveLoadAndLoadsNothingFromElsewhere() throws Exception {
    page.awaitText("3 of 3 nodes are ready");
    try (TestCluster.Writer writer = store.cluster.new Writer("/load")) {
      page.awaitTrue("document.getElementById('ops').textContent !== '0'");
      page.awaitTrue("document.getElementById('received').textContent.includes('MiB/s')");
      page.awaitTrue("document.querySelector('.line').getAttribute('d').split(' ').length > 20");
      page.screenshot("overview");
      writer.verify();
    }
    assertThat(browser.evaluate("performance.getEntriesByType('resource').map(r => r.name)"))
        .isNotEmpty()
        .allMatch(url -> url.asText().startsWith(store.server.origin()));
  }

  @Test
  void onlyTheLinkSignsInAndItsTokenLeavesTheAddress() throws Exception {
    assertThat(browser.evaluate("location.href + document.cookie").asText())
        .doesNotContain(store.server.token());
    browser.open(store.server.origin().replace("127.0.0.1", "localhost"));
    page.awaitText("Not signed in");
    page.screenshot("signed-out");
    browser.open(store.server.link().replace("127.0.0.1", "elsewhere.localhost"));
    page.awaitText("open the console at 127.0.0.1");
  }

  @Test
  void wrongLinkDoesNotSignTheBrowserOut() throws Exception {
    browser.open(store.server.origin() + "/#token=wrong");
    page.awaitText("Not signed in");
    browser.reload();
    page.awaitText("Health:");
  }

  @Test
  void openTabKeepsItsTokenWhenAnotherTabSignsIn() throws Exception {
    store.write("/tabs/file", "");
    browser.evaluate("localStorage.setItem('token', 'of a later console on this port')");
    page.visit("files?path=/tabs");
    page.awaitText("0 B");
  }

  @Test
  void droppedFileIsUploaded() throws Exception {
    store.client.mkdirs("/dropped");
    page.visit("files?path=/dropped");
    browser.evaluate(
        """
        (dataTransfer => {
          dataTransfer.items.add(new File(['sand'], 'a & b.txt'));
          document.querySelector('.drop-zone').dispatchEvent(new DragEvent('drop', {dataTransfer}));
        })(new DataTransfer())\
        """);
    page.awaitText("4 B");
    assertThat(store.read("/dropped/a & b.txt")).isEqualTo("sand");
  }

  @Test
  void uploadAboveAQuotaShowsItsSizeDoesNotStopTheOthersAndIsRetried() throws Exception {
    store.client.mkdirs("/tight");
    new Quotas(store.client).setForDirectory("/tight", 20 << 20, 0);
    Path large = Files.write(directory.resolve("large.bin"), new byte[40 << 20]);
    page.visit("files?path=/tight");
    page.upload(large, Files.writeString(directory.resolve("small.txt"), "small"));
    page.awaitText("Uploaded 1 of 2.");
    assertThat(page.text())
        .containsSubsequence("/tight/large.bin: ", ": 0 of 20971520", "41943040 more needed");
    assertThat(store.names("/tight")).containsExactly("small.txt");
    page.screenshot("upload-failed");

    new Quotas(store.client).setForDirectory("/tight", 0, 0);
    page.clickInToast("Retry");
    page.awaitText("40 MiB");
  }

  @Test
  void uploadThatIsCancelledAtAFullBarReplacesNothing() throws Exception {
    store.write("/cancelled/draft.txt", "old");
    page.visit("files?path=/cancelled");
    page.upload(Files.writeString(directory.resolve("draft.txt"), "newer"));
    page.awaitText("Replace /cancelled/draft.txt?");
    signalNodes("STOP");
    try {
      page.answer("Replace");
      page.awaitTrue("document.querySelector('progress')?.value === 1");
      page.clickInToast("Cancel");
      page.awaitText("/cancelled/draft.txt: cancelled");
    } finally {
      signalNodes("CONT");
    }
    page.clickInToast("Retry");
    page.answer("Cancel");
    page.awaitText("the existing file was kept");
    assertThat(store.read("/cancelled/draft.txt")).isEqualTo("old");
  }

  private static void signalNodes(String signal) throws Exception {
    for (String node : store.cluster.nodes.names()) {
      store.cluster.signal(node, signal);
    }
  }

  @Test
  void failedPageIsRetriedAndAQuestionEndsWithItsPage() throws Exception {
    page.visit("files?path=/later");
    store.write("/later/file", "one");
    page.click("Retry");
    page.click("Delete file");
    page.awaitText("Delete /later/file?");
    browser.evaluate("history.back()");
    page.awaitTrue("!document.querySelector('dialog')");
    assertThat(store.names("/later")).containsExactly("file");
  }

  @Test
  void fileIsUploadedReplacedDownloadedRenamedAndDeleted() throws Exception {
    page.visit("files");
    page.click("New directory");
    page.fill("Name", "inbox");
    page.answer("Create");
    page.click("inbox");
    page.awaitText("This directory is empty.");

    Path local = Files.writeString(directory.resolve("notes.txt"), "first");
    page.upload(local);
    page.awaitText("5 B");
    page.upload(Files.writeString(local, "the second"));
    page.awaitText("Replace /inbox/notes.txt?");
    assertThat(store.read("/inbox/notes.txt")).isEqualTo("first");
    page.answer("Replace");
    page.awaitText("10 B");

    page.click("Download notes.txt");
    TestCluster.await(() -> Files.exists(downloads.resolve("notes.txt")));
    TestCluster.await(() -> Files.readString(downloads.resolve("notes.txt")).equals("the second"));

    page.click("Rename notes.txt");
    page.fill("New name", "final.txt");
    page.answer("Rename");
    page.click("Delete final.txt");
    page.awaitText("Cluster: " + ConsoleCluster.NAME);
    page.screenshot("delete");
    page.answer("Cancel");
    assertThat(store.names("/inbox")).containsExactly("final.txt");
    page.click("Delete final.txt");
    page.answer("Delete");
    assertThat(store.names("/inbox")).isEmpty();
  }

  @Test
  void largeDirectoryIsPagedEnteredAtANameAndSearched() throws Exception {
    store.fill("/large/part", 450);
    page.visit("files?path=/large/part");
    page.awaitText("f199");
    assertThat(page.text()).doesNotContain("f200");
    page.screenshot("files");
    page.click("Next page");
    page.awaitText("f399");

    browser.type("//input[@aria-label='Jump to a name']", "f420" + Browser.ENTER);
    page.awaitTrue("document.querySelector('tbody a')?.innerText.trim() === 'f420'");

    page.click("large");
    page.awaitTrue("document.querySelector('tbody a')?.innerText.trim() === 'part'");
    browser.press("/F44" + Browser.ENTER);
    page.awaitText("part/f449");
    assertThat(browser.evaluate("document.querySelectorAll('tbody tr').length").asInt())
        .isEqualTo(10);
  }

  @Test
  void textImagesAndShardsHavePreviews() throws Exception {
    store.write("/data/README.md", "# Samples\n\nGradients, with their labels.\n");
    store.write("/data/cover.png", gradient(320));
    store.write("/data/weights.bin", new byte[100]);
    store.write(
        "/data/train-000.tar",
        ConsoleCluster.tar(Map.of("0.png", gradient(256), "0.txt", "a sunset".getBytes(UTF_8))));

    page.visit("files?path=/data/README.md");
    page.awaitText("Gradients, with their labels.");
    page.visit("files?path=/data/cover.png");
    awaitImage(320);
    page.visit("files?path=/data/weights.bin");
    page.awaitText("No preview");
    page.visit("files?path=/data/train-000.tar");
    awaitImage(256);
    page.screenshot("shard");
    page.click("0.txt");
    page.awaitText("a sunset");
  }

  @Test
  void storedMarkupNeverRunsAndNamesStayText() throws Exception {
    String script = "<script>localStorage.setItem('ran', 'yes')</script>";
    store.write("/markup/page.html", script);
    store.write(
        "/markup/image.svg",
        "<svg xmlns='http://www.w3.org/2000/svg' width='40' height='40'>" + script + "</svg>");
    store.write("/markup/<img src=x>" + Character.toString(0x202e) + "txt.exe", "");

    page.visit("files?path=/markup");
    page.awaitText("<img src=x>\\" + "u202etxt.exe");
    page.click("page.html");
    page.awaitText(script);
    page.click("Download");
    TestCluster.await(() -> Files.exists(downloads.resolve("page.html")));
    page.visit("files?path=/markup/image.svg");
    awaitImage(40);

    // As "Open image in new tab" does. There the script runs, but without the console's origin.
    browser.open(browser.evaluate("document.querySelector('.preview img').src").asText());
    assertThat(browser.evaluate("self.origin").asText()).isEqualTo("null");
    signIn();
    assertThat(browser.evaluate("localStorage.getItem('ran')").isNull()).isTrue();
  }

  @Test
  void keyboardAloneOpensAndDeletesAndEnterDefaultsToCancel() throws Exception {
    store.write("/keys/a/file", "a");
    store.write("/keys/b/file", "b");
    page.visit("files?path=/keys");
    tabTo("a");
    browser.press(Browser.ARROW_DOWN);
    assertThat(page.focused()).isEqualTo("b");

    browser.press(Browser.TAB + Browser.TAB + Browser.ENTER);
    page.awaitText("Delete /keys/b?");
    browser.press(Browser.ENTER);
    page.awaitTrue("!document.querySelector('dialog')");
    assertThat(store.names("/keys")).containsExactly("a", "b");

    browser.press(Browser.ENTER); // The focus is back on the button.
    page.awaitText("Delete /keys/b?");
    browser.press(Browser.TAB + Browser.ENTER);
    page.awaitTrue("document.querySelectorAll('tbody tr').length === 1");
    tabTo("a");
    browser.press(Browser.ENTER);
    page.awaitText("1 B");
  }

  private static void tabTo(String text) throws Exception {
    for (int i = 0; i < 40 && !page.focused().equals(text); i++) {
      browser.press(Browser.TAB);
    }
    assertThat(page.focused()).isEqualTo(text);
  }

  @Test
  void usageIsShownAndAQuotaIsSetAndRemoved() throws Exception {
    store.write("/project/checkpoints/step-100", new byte[3 << 20]);
    store.write("/project/logs/train.log", new byte[1 << 20]);
    page.visit("space?path=/project");
    page.awaitText("4.0 MiB in all");
    page.click("Limit a directory");
    page.fill("Size", "lots");
    page.submit("Set");
    page.awaitTrue("document.querySelector('dialog [role=alert]')");
    page.fill("Size", "10MiB");
    page.answer("Set");
    page.awaitText("4.0 MiB of 10 MiB");
    page.screenshot("space");

    page.click("Limit a directory");
    page.fill("Size", "0");
    page.submit("Set");
    page.awaitTrue("document.querySelector('dialog [role=alert]')");
    page.fill("Size", "");
    page.fill("Files", "50");
    page.screenshot("quota");
    page.answer("Set");
    page.awaitText(" of 50");
    assertThat(page.text()).contains("4.0 MiB of 10 MiB");

    store.client.rename("/project", "/project-2");
    page.click("Remove the quota of /project");
    page.answer("Remove");
    page.visit("space?path=/project-2");
    page.awaitText("No quotas.");
  }

  @Test
  void newUserWritesToTheBucketThatItIsGivenAndToNoOther() throws Exception {
    for (String bucket : List.of("given", "other")) {
      page.visit("buckets");
      page.click("New bucket");
      page.fill("Name", bucket);
      page.answer("Create");
    }
    new ConsoleApi(store.server).post("users/create?name=ada&role=admin");
    page.visit("users");
    page.click("New user");
    page.fill("Name", "ann");
    page.choose("Share a bucket", "given");
    page.screenshot("new-user");
    page.answer("Create");
    page.awaitText("ann");
    page.click("New key");
    page.awaitTrue("document.querySelector('dialog select')?.value === ''");
    page.choose("User", "ann");
    page.answer("Create");
    page.awaitText("Copy the secret now.");
    JsonNode key = browser.evaluate("[...document.querySelectorAll('dd')].map(d => d.innerText)");
    page.click("Hide");
    page.screenshot("users");

    try (Gateway gateway = store.startGateway();
        S3Client s3 = S3Door.sdk(gateway, key.get(0).asText(), key.get(1).asText())) {
      s3.putObject(put -> put.bucket("given").key("a/b"), RequestBody.fromString("sand"));
      assertThatThrownBy(() -> s3.listObjectsV2(list -> list.bucket("other")))
          .hasMessageContaining("403");
    }
    assertThat(store.read("/buckets/given/a/b")).isEqualTo("sand");
    page.visit("buckets");
    page.screenshot("buckets");
    page.click("ann");
    page.awaitText("Read and write");
    page.click("Share");
    page.choose("Access", "Read");
    page.answer("Share");
    page.awaitTrue("!document.body.innerText.includes('Read and write')");
    page.screenshot("sharing");
    page.click("Stop sharing with ann");
    page.answer("Stop sharing");
    page.awaitText("not shared with any user");

    store.client.unlink("/buckets/given/a/b");
    Attempts.run(() -> store.client.rmdir("/buckets/given/a"), Errno.ENOENT);
    page.visit("buckets");
    for (String bucket : List.of("given", "other")) {
      page.click("Delete " + bucket);
      page.answer("Delete");
    }
    page.awaitText("No buckets.");
    page.visit("users");
    for (String user : List.of("ada", "ann")) {
      page.click("Revoke " + user);
      page.answer("Revoke");
    }
    page.awaitText("No users.");
    page.awaitText("No keys.");
  }

  @Test
  void snapshotIsTakenUsedToUndeleteRolledBackToAndDeleted() throws Exception {
    store.write("/thesis/draft.tex", "one");
    store.write("/thesis/results.csv", "1,2");
    page.visit("history?path=/thesis");
    page.click("Take a snapshot");
    page.fill("Name", "monday");
    page.answer("Create");
    store.client.unlink("/thesis/results.csv");
    store.write("/thesis/draft.tex", "second");

    page.visit("history");
    page.click("/thesis");
    page.awaitText("monday");
    page.visit("history?path=/thesis/draft.tex");
    page.awaitText("3 B");
    page.click("thesis");
    page.awaitText("results.csv");
    page.screenshot("history");
    page.click("Undelete");
    page.answer("Recover");
    assertThat(store.read("/thesis/results.csv")).isEqualTo("1,2");

    page.click("Roll back");
    page.answer("Roll back");
    assertThat(store.read("/thesis/draft.tex")).isEqualTo("one");
    page.click("Delete monday");
    page.answer("Delete");
    page.awaitTrue("!document.querySelector('main').innerText.includes('monday')");
  }

  @Test
  void recoveredImageIsPreviewedAndAVersionIsPutInPlace() throws Exception {
    store.write("/album/cover.png", gradient(20));
    store.client.setattr("/album/cover.png", AttributeChange.NONE.withMode(0600));
    new Snapshots(store.client).create("/album", "small");
    store.write("/album/cover.png", gradient(30));
    store.client.setattr("/album/cover.png", AttributeChange.NONE.withMode(0644));
    page.visit("history?path=/album/cover.png");
    page.click("Recover");
    page.answer("Recover");
    page.click("Put in place");
    page.screenshot("put-in-place");
    page.answer("Replace");
    assertThat(store.client.readAll("/album/cover.png")).isEqualTo(gradient(20));
    assertThat(store.client.stat("/album/cover.png").mode()).isEqualTo(0600);
    page.awaitTrue("document.querySelectorAll('tbody tr').length === 2");
    browser.click("//tbody//a");
    awaitImage(30);

    String copy = store.names("/album").getLast();
    page.visit("files?path=/album/" + copy);
    awaitImage(20);
    page.visit("files?path=/album");
    page.click("Rename " + copy);
    page.fill("New name", "cover.png");
    page.submit("Rename");
    page.answer("Replace");
    assertThat(store.names("/album")).containsExactly("cover.png");

    page.visit("files?path=/album/.snapshots/small");
    page.awaitText("read-only snapshot");
  }

  @Test
  void deletedDirectoryComesBackUnlessTheSnapshotIsWaived() throws Exception {
    store.write("/attic/box/letter", "dear");
    store.write("/attic/odd/.snapshots/file", "");
    page.visit("files?path=/attic");
    page.click("Delete box");
    page.screenshot("delete-directory");
    page.answer("Delete");
    page.visit("history?path=/attic");
    page.awaitText("only box");
    page.screenshot("undo");
    page.clickInToast("Undo");
    page.answer("Undelete");
    assertThat(store.read("/attic/box/letter")).isEqualTo("dear");

    page.visit("files?path=/attic/odd");
    page.click("Delete .snapshots");
    browser.click("//dialog//input[@type='checkbox']");
    page.answer("Delete");
    assertThat(store.names("/attic/odd")).isEmpty();
    assertThat(page.text()).doesNotContain("Undo");
  }

  @Test
  void workspaceIsReviewedAndMergedOnlyAsItWasSeen() throws Exception {
    String code = "import torch\n\nRATE = %s\n\n\ndef train(model, data):\n    model.fit(data)\n";
    store.write("/repo/main/train.py", code.formatted("1e-3"));
    store.write("/repo/main/TODO", "Tune the learning rate.\n");
    new Workspaces(store.client).clone("/repo/main", "/repo/agent");
    store.write("/repo/agent/train.py", code.formatted("3e-4"));
    store.write("/repo/agent/RESULTS.md", "# Results\n\nThe loss no longer diverges.\n");
    store.client.unlink("/repo/agent/TODO");

    page.visit("workspaces?path=/repo/main");
    page.click("/repo/agent");
    page.awaitText("+RATE = 3e-4");
    page.awaitText("-Tune the learning rate.");
    page.screenshot("review");

    store.write("/repo/agent/late.txt", "after the review\n");
    page.click("Merge");
    page.submit("Merge");
    page.awaitTrue("document.querySelector('dialog [role=alert]')");
    page.answer("Cancel");
    assertThat(store.names("/repo/main")).containsExactly("TODO", "train.py");

    browser.reload();
    page.awaitText("+after the review");
    page.click("Merge");
    page.answer("Merge");
    assertThat(store.names("/repo/main")).containsExactly("RESULTS.md", "late.txt", "train.py");
  }

  @Test
  void conflictsAreResolvedOneByOneAndTheMergeIsUndone() throws Exception {
    for (String side : List.of("base", "main", "agent")) {
      String top = side.equals("agent") ? "/both/agent/" : "/both/main/";
      store.write(top + "a.txt", side + "\n");
      store.write(top + "b.txt", side + "\n");
      store.write(top + "c.bat", ("rem café\r\nset BY=" + side + "\r\n").getBytes(ISO_8859_1));
      if (side.equals("base")) {
        new Workspaces(store.client).create("/both/main", "/both/agent", Optional.empty());
      }
    }
    store.write("/both/main/from-user", "u\n");
    page.visit("review?path=/both/agent");
    page.awaitText("before merging: 3.");
    page.awaitTrue("document.querySelector('.page-header .accent').disabled");
    assertThat(page.text()).doesNotContain("from-user");

    page.click("Keep the source's");
    page.awaitText("before merging: 2.");
    page.click("Reopen");
    page.awaitText("before merging: 3.");
    browser.evaluate(
        "[0, 4].forEach(i => document.querySelectorAll('.difference .toolbar button')[i].click())");
    page.awaitText("before merging: 1.");
    for (int reload = 0; reload < 8; reload++) { // As another tab does.
      new ConsoleApi(store.server).get("workspaces/plan?path=/both/agent");
    }
    page.click("Edit");
    page.awaitText("still has conflict markers");
    page.screenshot("conflict");
    String editor = "document.querySelector('textarea')";
    assertThat(browser.evaluate(editor + ".value").asText()).startsWith("rem caf<0xE9>\n<<<<<<< ");
    browser.evaluate("(%1$s.focus(), %1$s.setSelectionRange(14, 1000))".formatted(editor));
    browser.press("set BY=both" + Browser.ENTER);
    page.click("/both/main");
    page.awaitText("Leave this page?");
    page.answer("Cancel");
    page.awaitTrue("location.hash.startsWith('#/review')");
    page.click("Use this text");
    page.awaitText("edited here");
    page.awaitText("+set BY=both");

    loseNextResponseOf("workspaces/merge");
    page.click("Merge");
    page.answer("Merge");
    page.awaitText("The state before the merge is in /both/main/.snapshots/");
    page.screenshot("merged");
    assertThat(store.read("/both/main/a.txt")).isEqualTo("agent\n");
    assertThat(store.read("/both/main/b.txt")).isEqualTo("main\n");
    assertThat(store.client.readAll("/both/main/c.bat"))
        .asString(ISO_8859_1)
        .isEqualTo("rem café\r\nset BY=both\r\n");

    store.write("/both/main/later.txt", "after the merge");
    page.click("Undo");
    page.answer("Roll back");
    assertThat(store.read("/both/main/a.txt")).isEqualTo("main\n");
    page.clickInToast("Undo");
    page.answer("Roll back");
    assertThat(store.read("/both/main/later.txt")).isEqualTo("after the merge");
  }

  private static void loseNextResponseOf(String route) throws Exception {
    browser.evaluate(
        """
        (send => void (window.fetch = async (url, options) => {
          const response = await send(url, options);
          if (!url.includes('%s')) return response;
          window.fetch = send;
          throw new TypeError('lost');
        }))(fetch.bind(window))\
        """
            .formatted(route));
  }

  @Test
  void reviewShowsInvisibleTextModesAndIgnoredFilesAndRunsNoMarkup(@TempDir Path scratch)
      throws Exception {
    GitMirror git = new GitMirror(store.client, scratch);
    git.sh("subtle/main", "git init -q; commit .gitignore build/; commit auth.py 'admin = False'");
    git.upload("subtle/main");
    store.write("/subtle/main/build/old.bin", "old");
    new Workspaces(store.client).create("/subtle/main", "/subtle/agent", Optional.empty());
    store.write("/subtle/agent/auth.py", "ad" + Character.toString(0x200b) + "min = False\n");
    store.write("/subtle/agent/<img src=x>.sh", "echo '<b>hello</b>'\n");
    store.client.setattr("/subtle/agent/<img src=x>.sh", AttributeChange.NONE.withMode(0755));
    store.client.symlink("/etc/passwd", "/subtle/agent/link");
    store.write("/subtle/agent/Cargo.lock", "version = 4\n");
    store.write("/subtle/agent/build/out", "built\n");
    store.client.unlink("/subtle/agent/build/old.bin");

    page.visit("review?path=/subtle/agent");
    page.awaitText("+ad<U+200B>min = False");
    page.awaitText("+echo '<b>hello</b>'");
    assertThat(page.text())
        .containsSubsequence(
            "<img src=x>.sh",
            "mode 755 (executable)",
            "new link to /etc/passwd",
            "Cargo.lock",
            "build/: ",
            "will not land");
    page.screenshot("subtle");
    page.click("Land ignored files");
    page.awaitText("build/old.bin");
    assertThat(page.text()).containsSubsequence("will land", "build/old.bin", "build/out");
    browser.evaluate("scrollTo(0, document.body.scrollHeight)");
    page.screenshot("ignored");
    page.click("Merge");
    page.answer("Merge");
    assertThat(store.read("/subtle/main/build/out")).isEqualTo("built\n");
  }

  @Test
  void workspaceIsCreatedAndDiscardedWithItsUser() throws Exception {
    store.write("/trial/main/file", "kept");
    page.visit("workspaces?path=/trial/main");
    page.click("New workspace");
    page.fill("Name or path", "trial");
    page.screenshot("new-workspace");
    page.answer("Create");
    page.awaitText("No changes.");
    page.awaitText("sandstore workspace run trial -- COMMAND");
    page.screenshot("created");
    page.visit("users");
    page.awaitText("workspace.trial");
    page.click("Revoke workspace.trial");
    page.awaitText("No agent can run in the workspace trial again.");
    page.answer("Cancel");
    page.visit("review?path=/workspaces/trial");

    ConsoleApi otherTab = new ConsoleApi(store.server);
    otherTab.post("workspaces/discard?path=/workspaces/trial");
    otherTab.post("workspaces/create?path=/trial/main&to=/workspaces/trial");
    store.write("/workspaces/trial/file", "newer work");
    page.click("Discard");
    page.submit("Discard");
    page.awaitTrue("document.querySelector('dialog [role=alert]')");
    page.screenshot("stale-discard");
    assertThat(store.read("/workspaces/trial/file")).isEqualTo("newer work");

    browser.reload();
    page.awaitText("+newer work");
    page.click("Discard");
    page.answer("Discard");
    assertThat(store.names("/workspaces")).isEmpty();
    page.clickInToast("Undo");
    page.answer("Undelete");
    assertThat(store.read("/workspaces/trial/file")).isEqualTo("newer work");
    page.visit("users");
    page.awaitText("No users.");
  }

  @Test
  void themeFollowsTheSystemUntilItIsSwitched() throws Exception {
    String background = "getComputedStyle(document.body).backgroundColor";
    browser.prefer("dark");
    String dark = browser.evaluate(background).asText();
    browser.prefer("light");
    assertThat(browser.evaluate(background).asText()).isNotEqualTo(dark);
    browser.click("//button[@aria-label='Switch between light and dark']");
    assertThat(browser.evaluate(background).asText()).isEqualTo(dark);
    browser.evaluate("localStorage.removeItem('theme')");
  }

  @Test
  void noPageScrollsSidewaysOnAPhone() throws Exception {
    browser.resize(400, 900);
    for (String address : List.of("overview", "files", "space", "history", "buckets", "users")) {
      page.visit(address);
      assertThat(browser.evaluate("document.documentElement.scrollWidth <= innerWidth").asBoolean())
          .as(address)
          .isTrue();
    }
    page.visit("files");
    page.screenshot("phone");
  }
}
