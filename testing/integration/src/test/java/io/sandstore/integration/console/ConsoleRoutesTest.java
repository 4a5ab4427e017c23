package io.sandstore.integration.console;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.sandstore.client.AccountBook;
import io.sandstore.client.AttributeChange;
import io.sandstore.client.ExtendedAttributes;
import io.sandstore.client.Identity;
import io.sandstore.client.Snapshots;
import io.sandstore.console.ConsoleServer;
import io.sandstore.integration.TestCluster;
import io.sandstore.s3.internal.bucket.Buckets;
import io.sandstore.s3.internal.store.ObjectStore;
import java.net.Socket;
import java.net.URI;
import java.nio.file.Path;
import java.text.Normalizer;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests every route of the console against a cluster. ConsoleServerTest covers the guards. */
@Tag("slow")
@Timeout(300)
class ConsoleRoutesTest {
  @TempDir static Path directory;
  private static ConsoleCluster store;
  private static ConsoleApi api;

  @BeforeAll
  static void start() throws Exception {
    store = new ConsoleCluster(directory);
    api = new ConsoleApi(store.server);
    store.fill("/many", 201);
  }

  @AfterAll
  static void stop() throws Exception {
    store.close();
  }

  @Test
  void statusHasHealthAndEveryNode() throws Exception {
    JsonNode status = api.get("status");
    assertThat(status.at("/health/status").asText()).isIn("ok", "warning", "critical");
    assertThat(status.get("nodes").size()).isEqualTo(3);
    assertThat(status.findValues("network_sent_bytes")).anyMatch(bytes -> bytes.asLong() > 0);
    assertThat(api.get("cluster").get("name").asText()).isEqualTo(ConsoleCluster.NAME);
  }

  @Test
  void largeDirectoryIsListedInPages() throws Exception {
    JsonNode first = api.get("files/list?path=/many");
    assertThat(first.findValuesAsText("path")).hasSize(200).endsWith("/many/f199");
    assertThat(first.get("more").asBoolean()).isTrue();
    JsonNode last = api.get("files/list?path=/many&after=f199");
    assertThat(last.findValuesAsText("path")).containsExactly("/many/f200");
    assertThat(last.get("more").asBoolean()).isFalse();
  }

  @Test
  void searchIgnoresCaseAndReportsItsLimit() throws Exception {
    store.write("/find/deep/Report.txt", "");
    JsonNode one = api.get("files/search?path=/find&text=rEPo");
    assertThat(one.findValuesAsText("path")).containsExactly("/find/deep/Report.txt");
    assertThat(one.at("/scan/complete").asBoolean()).isTrue();
    store.write("/find/" + Normalizer.normalize("Résumé", Normalizer.Form.NFD), "");
    assertThat(api.get("files/search?path=/find&text=r%C3%A9s").get("entries")).hasSize(1);
    JsonNode all = api.get("files/search?path=/many&text=f");
    assertThat(all.findValuesAsText("path")).hasSize(200);
    assertThat(all.at("/scan/complete").asBoolean()).isFalse();
  }

  @Test
  void uploadOfSeveralBlocksIsDownloadedIntactAndReplacedOnlyOnRequest() throws Exception {
    byte[] bytes = TestCluster.content(1, (5 << 20) + 3);
    assertThat(api.send("POST", "files/upload?path=/big", bytes).statusCode()).isEqualTo(200);
    assertThat(api.error("POST", "files/upload?path=/big")).isEqualTo("EEXIST");
    assertThat(api.download("/big")).isEqualTo(bytes);
    assertThat(api.send("GET", "files/read?path=/big&offset=7&length=2", new byte[0]).body())
        .containsExactly(bytes[7], bytes[8]);
    assertThat(api.error("GET", "files/read?path=/big&length=" + ((16 << 20) + 1)))
        .isEqualTo("EINVAL");

    store.client.setattr("/big", AttributeChange.NONE.withMode(0600));
    api.post("files/upload?path=/big&replace=true");
    assertThat(api.download("/big")).isEmpty();
    assertThat(store.client.stat("/big").mode()).isEqualTo(0600);
  }

  @Test
  void replacedFileKeepsItsPinAndItsUsersAttributes() throws Exception {
    store.write("/pinned/file", "old");
    ExtendedAttributes xattrs = store.client.xattrs("/pinned/file");
    xattrs.set("user.sandstore.cache", "pin".getBytes(UTF_8));
    xattrs.set("user.note", "kept".getBytes(UTF_8));
    xattrs.set("user.s3.tags", "of=old".getBytes(UTF_8));
    api.post("files/upload?path=/pinned/file&replace=true");
    assertThat(store.read("/pinned/file")).isEmpty();
    assertThat(xattrs.list()).containsExactlyInAnyOrder("user.sandstore.cache", "user.note");
    assertThat(xattrs.get("user.note")).asString(UTF_8).isEqualTo("kept");
  }

  @Test
  void interruptedUploadKeepsTheOldFile() throws Exception {
    store.write("/cut/file", "old");
    URI origin = URI.create(store.server.origin());
    String request =
        String.join(
            "\r\n",
            "POST /api/files/upload?path=/cut/file&replace=true HTTP/1.1",
            "Host: " + origin.getAuthority(),
            "Authorization: Bearer " + store.server.token(),
            "Content-Length: 100",
            "",
            "only a part");
    try (Socket socket = new Socket(origin.getHost(), origin.getPort())) {
      socket.getOutputStream().write(request.getBytes(UTF_8));
      socket.shutdownOutput();
      assertThat(new String(socket.getInputStream().readAllBytes(), UTF_8))
          .doesNotStartWith("HTTP/1.1 200");
    }
    assertThat(store.read("/cut/file")).isEqualTo("old");
    assertThat(store.names("/cut")).containsExactly("file");
  }

  @Test
  void renameNeverReplacesAndDeleteRecursesOnlyOnRequest() throws Exception {
    store.write("/edit/a", "a");
    store.write("/edit/b", "b");
    api.post("files/mkdir?path=/edit/sub");
    assertThat(api.error("POST", "files/rename?path=/edit/a&to=/edit/b")).isEqualTo("EEXIST");
    api.post("files/rename?path=/edit/a&to=/edit/sub/a");
    assertThat(api.error("POST", "files/delete?path=/edit/sub")).isIn("EISDIR", "EPERM");
    assertThat(api.error("POST", "files/delete?path=/&recursive=true")).isEqualTo("EINVAL");
    assertThat(store.read("/edit/sub/a")).isEqualTo("a");
    api.post("files/delete?path=/edit/sub&recursive=true");
    assertThat(store.names("/edit")).containsExactly("b");
  }

  @Test
  void shardIsListedInPagesWithTheRangesOfItsMembers() throws Exception {
    Map<String, byte[]> members = new TreeMap<>();
    for (int i = 0; i <= 100; i++) {
      members.put("%03d.txt".formatted(i), ("sample " + i).getBytes(UTF_8));
    }
    store.write("/shard.tar", ConsoleCluster.tar(members));
    JsonNode first = api.get("files/shard?path=/shard.tar");
    assertThat(first.findValuesAsText("name")).hasSize(100);
    JsonNode last = api.get("files/shard?path=/shard.tar&offset=" + first.get("next"));
    assertThat(last.findValuesAsText("name")).containsExactly("100.txt");
    assertThat(last.get("next").asLong()).isZero();
    String range = "files/read?path=/shard.tar&length=10&offset=" + last.at("/members/0/offset");
    assertThat(api.send("GET", range, new byte[0]).body()).isEqualTo(members.get("100.txt"));
    assertThat(api.error("GET", "files/shard?path=/many/f200")).isEqualTo("EINVAL");
  }

  @Test
  void usageCountsHardLinksOnceAndKeepsTheLargestEntries() throws Exception {
    store.write("/use/a/deep/file", new byte[300]);
    store.client.link("/use/a/deep/file", "/use/a/link");
    store.write("/use/b", new byte[500]);
    JsonNode usage = api.get("space/usage?path=/use");
    assertThat(usage.get("largest").findValuesAsText("bytes")).containsExactly("500", "300");

    JsonNode many = api.get("space/usage?path=/many");
    assertThat(many.get("bytes").asLong()).isEqualTo(200 * 201 / 2);
    assertThat(many.findValuesAsText("path")).hasSize(100).startsWith("/many/f200");
    assertThat(api.get("space/holders").toString()).contains("sessions", "freedBytes");
    assertThat(api.get("space/capacity").get("fileBytes").asLong()).isGreaterThan(800);
    assertThat(api.get("space/capacity").get("files").asLong()).isGreaterThan(200);
  }

  @Test
  void quotaLimitsUploadsKeepsWhatIsNotGivenAndFollowsItsDirectory() throws Exception {
    store.client.mkdirs("/limited");
    api.post("quotas/set?path=/limited&files=7");
    api.post("quotas/set?path=/limited&bytes=1KiB");
    for (String invalid : List.of("", "&bytes=0", "&files=0")) {
      assertThat(api.error("POST", "quotas/set?path=/limited" + invalid)).isEqualTo("EINVAL");
    }
    assertThat(api.send("POST", "files/upload?path=/limited/a", new byte[2000]).statusCode())
        .isEqualTo(507);
    String inode = api.get("quotas/list?path=/").at("/0/directory").asText();
    store.client.rename("/limited", "/moved");
    store.client.mkdirs("/limited");
    api.post("quotas/set?path=/limited&bytes=none&directory=" + inode);
    JsonNode moved = api.get("quotas/list?path=/").get(0);
    assertThat(moved.get("path").asText()).isEqualTo("/moved");
    assertThat(moved.get("bytesMax").asLong()).isZero();
    assertThat(moved.get("filesMax").asLong()).isEqualTo(7);
    api.post("quotas/remove?path=/limited&directory=" + inode);
    assertThat(api.error("POST", "quotas/set?path=/limited&files=1&directory=" + inode))
        .isEqualTo("ESTALE");
    api.post("quotas/set?uid=4242&files=5");
    assertThat(api.get("quotas/list?path=/").findValuesAsText("uid")).containsExactly("4242");
    api.post("quotas/remove?uid=4242");
  }

  @Test
  void cancelledUploadKeepsTheOldFileAndALateCancelSaysSo() throws Exception {
    store.write("/race/file", "old");
    String upload = "files/upload?path=/race/file&replace=true&upload=";
    assertThat(api.post("files/cancel?upload=1").get("cancelled").asBoolean()).isTrue();
    assertThat(api.error("POST", upload + 1)).isEqualTo("EINTR");
    assertThat(store.read("/race/file")).isEqualTo("old");
    store.client.symlink("file", "/race/link");
    assertThat(api.error("POST", "files/upload?path=/race/link&replace=true")).isEqualTo("EINVAL");
    api.post(upload + 2, "new");
    assertThat(api.post("files/cancel?upload=2").get("cancelled").asBoolean()).isFalse();
  }

  @Test
  void workspaceWithDotsGetsAUserFollowsItsSourceAndIsInNoBucket() throws Exception {
    store.write("/release/main/code", "one");
    String create = "workspaces/create?path=/release/main&to=/workspaces/";
    assertThat(api.error("POST", create + "two+words")).isEqualTo("EINVAL");
    assertThat(api.error("POST", create + "v1.2&bytes=0")).isEqualTo("EINVAL");
    assertThat(api.post(create + "v1.2").get("name").asText()).isEqualTo("v1.2");
    writeAs("workspace.v1.2", "/workspaces/v1.2/code");
    assertThat(new Buckets(new ObjectStore(store.client, "/")).page("", "", 100, false))
        .map(bucket -> bucket.name())
        .contains("release")
        .doesNotContain("workspaces");

    assertThat(api.get("quotas/list?path=/")).hasSize(1);
    api.post("users/revoke?name=workspace.v1.2");
    assertThat(api.get("quotas/list?path=/")).isEmpty();

    store.client.rename("/release/main", "/release/stable");
    api.post("workspaces/merge?" + idOf(api.get("workspaces/plan?path=/workspaces/v1.2")));
    assertThat(store.read("/release/stable/code")).isEqualTo("workspace.v1.2");
  }

  @Test
  void bucketNeedsAValidNameAndIsDeletedOnlyIfEmpty() throws Exception {
    assertThat(api.error("POST", "buckets/create?name=../x")).isEqualTo("EINVAL");
    api.post("buckets/create?name=photos");
    store.write("/buckets/photos/a", "a");
    store.client.mkdirs("/buckets/Not_A_Bucket");
    assertThat(api.get("buckets/list").findValuesAsText("path")).containsExactly("/buckets/photos");
    assertThat(api.error("POST", "buckets/delete?name=photos")).isEqualTo("ENOTEMPTY");
    api.post("files/delete?path=/buckets/photos/a");
    api.post("buckets/delete?name=photos");
    assertThat(store.names("/buckets")).containsExactly("Not_A_Bucket");
  }

  @Test
  void secretOfAKeyIsReturnedOnlyAtItsCreation() throws Exception {
    api.post("users/create?name=ann&role=reader&tree=/many");
    assertThat(api.error("POST", "users/create?name=ann&role=admin")).isEqualTo("EEXIST");
    assertThat(api.get("users/list").at("/0/trees/0").asText()).isEqualTo("/many=reader");
    JsonNode key = api.post("keys/create?user=ann");
    assertThat(api.get("keys/list").toString())
        .contains(key.get("name").asText())
        .doesNotContain(key.get("secret").asText());
    api.post("keys/revoke?name=" + key.get("name").asText());
    assertThat(api.get("keys/list").size()).isZero();
    api.post("users/revoke?name=ann");
    assertThat(api.get("users/list").size()).isZero();
  }

  @Test
  void undeleteReplacesNothingAndRollbackRestoresEverything() throws Exception {
    store.write("/past/gone", "gone");
    store.write("/past/edited", "old");
    api.post("snapshots/create?path=/past&name=one");
    store.client.unlink("/past/gone");
    store.write("/past/edited", "newer");
    assertThat(api.get("snapshots/list?path=/past").findValuesAsText("name"))
        .containsExactly("one");
    assertThat(api.get("history/deleted?path=/past").at("/entries/0/path").asText())
        .isEqualTo("/past/gone");
    assertThat(api.error("POST", "history/undelete?path=/past/gone&version=/many/f001"))
        .isEqualTo("ENOENT");

    for (String path : List.of("/past/gone", "/past/edited")) {
      String version = api.get("history/versions?path=" + path).at("/0/file/path").asText();
      api.post("history/undelete?path=" + path + "&version=" + version);
    }
    assertThat(store.read("/past/gone")).isEqualTo("gone");
    assertThat(store.read("/past/edited")).isEqualTo("newer");
    assertThat(store.names("/past")).anyMatch(name -> name.startsWith("edited.undeleted-"));

    assertThat(api.get("history/undoable").get("undoable").asBoolean()).isTrue();
    String undo =
        api.post("snapshots/restore?path=/past&name=one").at("/undos/0/snapshot").asText();
    assertThat(store.read("/past/edited")).isEqualTo("old");
    assertThat(store.read(Snapshots.path("/past", undo) + "/edited")).isEqualTo("newer");
    api.post("snapshots/delete?path=/past&name=one");
    api.post("snapshots/delete?path=/past&name=" + undo);
    assertThat(api.get("history/versions?path=/past/edited").size()).isZero();
  }

  private static String idOf(JsonNode plan) {
    return "&plan=" + plan.get("id").asText();
  }

  @Test
  void mergeAppliesOnlyTheShownPlanAndNamesItsSnapshot() throws Exception {
    store.write("/shown/main/code", "one\n");
    api.post("workspaces/create?path=/shown/main&to=/shown/agent");
    store.write("/shown/agent/code", "t" + Character.toString(0x200b) + "wo\n");
    store.write("/shown/main/other", "");
    JsonNode early = api.get("workspaces/plan?path=/shown/agent");
    assertThat(early.get("changes").findValuesAsText("path")).containsExactly("code");
    assertThat(api.get("workspaces/contents?entry=code" + idOf(early)).get("hunks").asText())
        .endsWith("-one\n+t<U+200B>wo\n");
    assertThat(api.error("GET", "workspaces/contents?entry=other" + idOf(early)))
        .isEqualTo("ENOENT");

    store.write("/shown/agent/unseen", "");
    assertThat(api.error("POST", "workspaces/merge?" + idOf(early))).isEqualTo("ESTALE");
    JsonNode merged =
        api.post("workspaces/merge?" + idOf(api.get("workspaces/plan?path=/shown/agent")));
    assertThat(store.names("/shown/main")).containsExactly("code", "other", "unseen");
    api.post("snapshots/restore?path=/shown/main&name=" + merged.get("snapshot").asText());
    assertThat(store.read("/shown/main/code")).isEqualTo("one\n");
  }

  /** Changes the first line of each file on both sides. Returns the plan. */
  private static JsonNode conflicts(String top, Map<String, String> endings) throws Exception {
    for (String version : List.of("base", "main", "agent")) {
      for (Map.Entry<String, String> file : endings.entrySet()) {
        String path = top + (version.equals("agent") ? "/agent/" : "/main/") + file.getKey();
        store.write(path, (version + file.getValue()).getBytes(ISO_8859_1));
      }
      if (version.equals("base")) {
        api.post("workspaces/create?path=" + top + "/main&to=" + top + "/agent");
      }
    }
    return api.get("workspaces/plan?path=" + top + "/agent");
  }

  @Test
  void conflictsAreResolvedPerPathAndEditsKeepBytesAndLineEndings() throws Exception {
    Map<String, String> edited =
        Map.of("crlf", "\r\nb\r\n", "mixed", "\ncafé\r\na\rb <U+0041>\nno end");
    Map<String, String> endings = new TreeMap<>(edited);
    endings.putAll(Map.of("ours", "\n", "theirs", "\n"));
    JsonNode plan = conflicts("/clash", endings);
    assertThat(plan.get("conflicts").asInt()).isEqualTo(4);
    assertThat(api.error("POST", "workspaces/merge?" + idOf(plan))).isEqualTo("ESTALE");

    for (String step : List.of("ours=theirs", "ours=none", "ours=ours", "theirs=theirs")) {
      plan = api.post("workspaces/resolve?entry=" + step.replace("=", "&choice=") + idOf(plan));
    }
    for (String name : edited.keySet()) {
      String text = api.get("workspaces/editable?entry=" + name + idOf(plan)).get("text").asText();
      assertThat(text).doesNotContain("\r").contains("\nmain\n", "\nagent\n");
      String typed = text.replaceFirst("(?s)<{7}.*>{7}[^\n]*", "both");
      plan = api.post("workspaces/resolve?choice=edited&entry=" + name + idOf(plan), typed);
    }
    api.post("workspaces/merge?" + idOf(plan));
    assertThat(store.read("/clash/main/ours")).isEqualTo("main\n");
    assertThat(store.read("/clash/main/theirs")).isEqualTo("agent\n");
    for (Map.Entry<String, String> file : edited.entrySet()) {
      assertThat(store.client.readAll("/clash/main/" + file.getKey()))
          .asString(ISO_8859_1)
          .isEqualTo("both" + file.getValue());
    }
  }

  @Test
  void invalidOversizedOrOutdatedResolutionIsRejected() throws Exception {
    JsonNode plan = conflicts("/late", Map.of("text", "\n", "image", "\0".repeat(9)));
    assertThat(api.error("GET", "workspaces/editable?entry=image" + idOf(plan)))
        .isEqualTo("EINVAL");
    assertThat(api.error("POST", "workspaces/resolve?entry=text&choice=both" + idOf(plan)))
        .isEqualTo("EINVAL");
    String edit = "workspaces/resolve?entry=text&choice=edited" + idOf(plan);
    assertThat(api.send("POST", edit, new byte[] {-1}).statusCode()).isEqualTo(400);
    assertThat(api.send("POST", edit, new byte[(3 << 20) + 1]).body())
        .asString(UTF_8)
        .contains("EFBIG");
    plan = api.post(edit, "x".repeat(3 << 20));
    plan = api.post("workspaces/resolve?entry=image&choice=ours" + idOf(plan));

    store.write("/late/main/text", "newer than the edit\n");
    assertThat(api.error("POST", "workspaces/merge?" + idOf(plan))).isEqualTo("ESTALE");
    assertThat(api.error("POST", "workspaces/resolve?entry=text&choice=none" + idOf(plan)))
        .isEqualTo("ESTALE");
    assertThat(store.read("/late/main/text")).isEqualTo("newer than the edit\n");
  }

  private static void writeAs(String user, String path) throws Exception {
    TestCluster.write(new AccountBook(store.client).as(user, 0), path, user.getBytes(UTF_8));
  }

  @Test
  void userAndWorkspaceWorkTogetherInEitherOrder() throws Exception {
    store.client.mkdirs("/pair", 0755);
    store.write("/pair/main/code", "one");
    store.client.setattr("/pair/main", AttributeChange.NONE.withMode(0755));
    assertThat(api.post("users/create?name=bo&role=user&tree=/pair/main").get("warning").asText())
        .contains("bo cannot change /pair/main");
    api.post("workspaces/create?path=/pair/main&to=/pair/bo&user=bo&bytes=1KiB");
    writeAs("bo", "/pair/bo/code");
    assertThat(api.send("POST", "files/upload?path=/pair/bo/big", new byte[2000]).statusCode())
        .isEqualTo(507);
    api.post("workspaces/merge?" + idOf(api.get("workspaces/plan?path=/pair/bo")));
    assertThat(store.read("/pair/main/code")).isEqualTo("bo");
    assertThat(api.get("users/list").at("/0/ended_trees/0").asText()).isEqualTo("/pair/bo");

    assertThat(api.post("workspaces/create?path=/pair/main&to=/workspaces/a").get("name").asText())
        .isEqualTo("a");
    assertThat(
            api.post("users/create?name=cy&role=user&tree=/workspaces/a").get("warning").asText())
        .isEmpty();
    writeAs("cy", "/workspaces/a/code");
    writeAs("workspace.a", "/workspaces/a/new");
    api.post("workspaces/merge?" + idOf(api.get("workspaces/plan?path=/workspaces/a")));
    assertThat(store.read("/pair/main/code")).isEqualTo("cy");
    api.post("workspaces/create?path=/pair/main&to=/workspaces/b");
    api.post("workspaces/discard?path=/workspaces/b");

    api.post("users/revoke?name=bo");
    api.post("users/revoke?name=cy");
    assertThat(api.get("users/list").findValuesAsText("name")).isEmpty();
  }

  @Test
  void longDiffIsPagedAndDiscardRemovesOnlyAWorkspace() throws Exception {
    store.client.mkdirs("/draft/empty");
    api.post("workspaces/create?path=/draft/empty&to=/draft/work");
    store.fill("/draft/work", 201);
    assertThat(api.get("workspaces/list?path=/draft").findValuesAsText("path"))
        .containsExactly("/draft/work");
    JsonNode plan = api.get("workspaces/plan?path=/draft/work");
    assertThat(plan.at("/changes/more").asBoolean()).isTrue();
    assertThat(api.get("workspaces/changes?offset=200" + idOf(plan)).findValuesAsText("path"))
        .containsExactly("f200");
    assertThat(api.error("POST", "workspaces/discard?path=/draft/empty")).isEqualTo("EINVAL");
    api.post("workspaces/discard?path=/draft/work");
    assertThat(store.names("/draft")).containsExactly("empty");
  }

  @Test
  void consoleHasOnlyTheRightsOfItsClient() throws Exception {
    store.write("/rights/closed/secret", "secret");
    store.client.mkdirs("/rights/open/deep");
    store.client.setattr("/rights", AttributeChange.NONE.withMode(0755));
    api.post("snapshots/create?path=/rights/open/deep&name=one");
    api.post("workspaces/create?path=/rights/open&to=/rights/copy");
    store.client.setattr("/rights/closed", AttributeChange.NONE.withMode(0700));
    try (ConsoleServer server = ConsoleCluster.serve(store.client.as(Identity.of(1000, 1000)))) {
      ConsoleApi user = new ConsoleApi(server);
      assertThat(user.error("POST", "files/download?path=/rights/closed/secret"))
          .isEqualTo("EACCES");
      assertThat(user.error("POST", "files/upload?path=/rights/new")).isEqualTo("EACCES");
      for (ConsoleApi caller : List.of(api, user)) {
        assertThat(caller.get("snapshots/below?path=/rights").findValuesAsText("path"))
            .containsExactly("/rights/open/deep");
        assertThat(caller.get("workspaces/list?path=/rights/open").findValuesAsText("path"))
            .containsExactly("/rights/copy");
      }
      JsonNode found = user.get("files/search?path=/rights&text=secret");
      assertThat(found.findValuesAsText("path")).isEmpty();
      assertThat(found.at("/scan/unreadable").asInt()).isEqualTo(1);
    }
  }
}
