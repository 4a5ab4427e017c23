package io.sandstore.cli;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.sandstore.cli.SampleCluster.Result;
import io.sandstore.client.SandstoreClient;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Locale;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import picocli.CommandLine.Model.CommandSpec;

/** Runs every command that has {@code --json} and lists the fields that it prints. */
final class JsonFields {

  private static final ObjectMapper JSON = new ObjectMapper();

  /** Objects whose keys are data, such as the names of nodes. */
  private static final Set<String> MAPS = Set.of("behind");

  private final SampleCluster cluster;
  private final Set<String> sampled = new TreeSet<>();
  private final SortedSet<String> fields = new TreeSet<>();

  private JsonFields(SampleCluster cluster) {
    this.cluster = cluster;
  }

  /**
   * Returns lines such as {@code status [].term number}. Creates the user {@code ann}.
   *
   * @throws IllegalStateException if a command has {@code --json} but no sample here
   */
  static SortedSet<String> of(SampleCluster cluster) throws IOException {
    JsonFields json = new JsonFields(cluster);
    json.sampleFiles();
    json.sampleImports();
    json.sampleAccounts();
    json.sampleWorkspaces();
    json.sampleOperations();
    for (CommandSpec command : CommandTree.all()) {
      String name = command.qualifiedName().replaceFirst("^sandstore ", "");
      if (command.findOption("--json") != null && !json.sampled.contains(name)) {
        throw new IllegalStateException("add a sample of '" + name + " --json' to JsonFields");
      }
    }
    return json.fields;
  }

  private void sampleFiles() throws IOException {
    String position;
    try (SandstoreClient client = cluster.client()) {
      client.mkdir("/data", 0755);
      position = client.watch("/data", false).position();
      client.symlink("file", "/data/link");
    }
    String local = Files.writeString(cluster.file("local"), "content").toString();
    String backups = cluster.file("backups").toString();
    add("put", cluster.run("put", "--json", local, "/data/file"));
    add("get", cluster.run("get", "--json", "/data/file", local + ".copy"));
    add("cp", cluster.run("cp", "--json", "/data/file", "/data/copy"));
    String tree = Files.createDirectory(cluster.file("tree")).toString();
    Files.writeString(cluster.file("tree/file"), "content");
    add("sync", cluster.run("sync", "--json", tree, "sand:/synced"));
    add("model publish", cluster.run("model", "publish", "--json", tree, "acme/tiny"));
    add("model list", cluster.run("model", "list", "--json", "acme/tiny"));
    add("ls", cluster.run("ls", "--json", "/data"));
    add("stat", cluster.run("stat", "--json", "/data/file", "/data/link"));
    add("df", cluster.run("df", "--json"));
    add("info", cluster.run("info", "--json", "/data/file"));
    add("fsck", cluster.run("fsck", "--json"));
    add("watch", cluster.run("watch", "--json", "-n", "1", "--after", position, "/data"));
    add("backup", cluster.run("backup", "--json", "/data", backups));
    add("restore", cluster.run("restore", "--json", backups, "/restored"));
  }

  private void sampleImports() throws IOException {
    try (SandstoreClient client = cluster.client()) {
      client.mkdir("/cached", 0755);
      client.xattrs("/cached").set("user.s3.origin", "s3://synced/".getBytes(UTF_8));
    }
    add("import", cluster.runWithOrigin("import", "--json", "s3://synced", "/imported"));
    add("prefetch", cluster.runWithOrigin("prefetch", "--json", "/cached"));
  }

  private void sampleAccounts() throws IOException {
    Path keys = Files.writeString(cluster.file("keys"), cluster.accessKey);
    Files.setPosixFilePermissions(keys, PosixFilePermissions.fromString("rw-------"));
    cluster.run("group", "add", "lab");
    cluster.run("user", "add", "ann", "--group", "lab");
    cluster.run("token", "add", "ann");
    cluster.run("key", "add", "ann", "--keys", keys.toString());
    for (String kind : Set.of("user", "group", "token", "key")) {
      add(kind + " list", cluster.run(kind, "list", "--json"));
    }
  }

  private void sampleWorkspaces() throws IOException {
    cluster.run("snapshot", "create", "/synced", "first", "--ttl", "1h");
    cluster.run("clone", "/synced", "/clone", "--max-bytes", "1GiB");
    cluster.run("quota", "set", "--user", "ann", "--max-files", "1000");
    cluster.run("touch", "/clone/new");
    add("snapshot list", cluster.run("snapshot", "list", "--json", "/synced"));
    cluster.run("snapshot", "schedule", "/synced", "--every", "1h", "--keep", "1h");
    add("snapshot schedule", cluster.run("snapshot", "schedule", "--json", "/synced"));
    add("history", cluster.run("history", "--json", "/synced/file"));
    add("diff", cluster.run("diff", "--json", "/clone"));
    cluster.run("mkdir", "/workspaces");
    cluster.run("clone", "/synced", "/workspaces/fix");
    cluster.run("touch", "/workspaces/fix/new");
    add("workspace list", cluster.run("workspace", "list", "--json"));
    add("workspace review", cluster.run("workspace", "review", "--json", "fix"));
    add("quota show", cluster.run("quota", "show", "--json", "/clone"));
    add("quota list", cluster.run("quota", "list", "--json"));
  }

  private void sampleOperations() throws IOException {
    String certificates = cluster.certificates().toString();
    String scratch = cluster.file("").toString();
    add("status", cluster.run("status", "--json"));
    add("disk list", cluster.run("disk", "list", "--json"));
    add("node settings", cluster.run("node", "settings", "--json"));
    cluster.runWithContexts("context", "add", "lab", "--target", "127.0.0.1");
    add("context list", cluster.runWithContexts("context", "list", "--json"));
    add("smoke", cluster.run("smoke", "--json"));
    add("machine", SampleCluster.runLocally("machine", "--json", "--dir", scratch));
    add("certs show", SampleCluster.runLocally("certs", "show", "--json", certificates));
    add("profile list", SampleCluster.runLocally("profile", "list", "--json"));
    add("profile show", SampleCluster.runLocally("profile", "show", "--json", "raft"));
    add(
        "profile explain",
        SampleCluster.runLocally("profile", "explain", "--json", "raft", "flash"));
  }

  private void add(String command, Result result) throws IOException {
    if (result.code() != 0) {
      throw new IOException("'%s --json' failed: %s".formatted(command, result));
    }
    sampled.add(command);
    fields.addAll(in(command, result.out()));
  }

  /** Returns the path and type of each field in a sequence of JSON values, after a prefix. */
  static Set<String> in(String prefix, String json) throws IOException {
    Set<String> found = new TreeSet<>();
    try (JsonParser parser = JSON.createParser(json)) {
      while (parser.nextToken() != null) {
        addChildren(found, prefix + " ", parser.readValueAsTree());
      }
    }
    return found;
  }

  private static void addChildren(Set<String> fields, String path, JsonNode parent) {
    if (parent.isArray()) {
      parent.forEach(element -> addChildren(fields, path + "[]", element));
    }
    parent.forEachEntry(
        (name, value) -> {
          String field = path + "." + name;
          fields.add(field + " " + value.getNodeType().name().toLowerCase(Locale.ROOT));
          if (!MAPS.contains(name)) {
            addChildren(fields, field, value);
          }
        });
  }
}
