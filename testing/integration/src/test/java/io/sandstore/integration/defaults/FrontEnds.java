package io.sandstore.integration.defaults;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.grpc.StatusRuntimeException;
import io.sandstore.cli.internal.console.UiCommand;
import io.sandstore.client.BatchWriter;
import io.sandstore.client.NewFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Snapshots;
import io.sandstore.client.Workspaces;
import io.sandstore.console.ConsoleServer;
import io.sandstore.integration.TestCluster;
import io.sandstore.integration.console.ConsoleApi;
import io.sandstore.integration.csi.CsiPlugin;
import io.sandstore.integration.defaults.Step.FrontEnd;
import io.sandstore.integration.defaults.Step.Operation;
import io.sandstore.integration.mount.PythonProcess;
import io.sandstore.integration.s3.S3Door;
import io.sandstore.mcp.McpService;
import io.sandstore.mcp.StdioTransport;
import io.sandstore.wire.csi.Reference;
import io.sandstore.wire.csi.VolumeContentSource;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.EnumMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.model.S3Exception;

/** A cluster with TLS and every front end, each with an admin's rights and its default settings. */
final class FrontEnds implements AutoCloseable {
  static final String VOLUMES = "/.csi/volumes";

  private static final ObjectMapper JSON = new ObjectMapper();

  private interface Action {
    void run(Step step) throws Exception;
  }

  final TestCluster cluster;
  final SandstoreClient admin;

  private final Map<FrontEnd, Map<Operation, Action>> actions = new EnumMap<>(FrontEnd.class);
  private final Path upload;
  private final S3Door gateway;
  private final ConsoleApi console;
  private final McpService mcp;
  private final CsiPlugin csi;
  private final PythonProcess python;

  FrontEnds(Path directory) throws Exception {
    upload = directory.resolve("upload");
    gateway = new S3Door(directory.resolve("cluster"));
    cluster = gateway.nodes;
    admin = gateway.client;
    console =
        new ConsoleApi(
            UiCommand.serve(admin, new ConsoleServer.Options("lab", "/", S3Door::keys, 0)));
    Duration day = Duration.ofDays(1);
    mcp =
        new McpService(new McpService.Options("1", "/", true, day, day), cluster::client, () -> {});
    csi = new CsiPlugin(cluster, directory);
    python = new PythonProcess(Path.of("../../clients/python/src"), directory);
    python.run(
        "sys.dont_write_bytecode = True; sys.path.insert(0, A); import sandstore",
        "c = sandstore.Client('%s', access_key='%s', secret_key='%s')"
            .formatted(gateway.address(), S3Door.KEY, S3Door.SECRET));
    addCommandLine();
    addConsole();
    addMcp();
    addS3();
    addPython();
    addJava();
    addCsi();
  }

  Set<Operation> operations(FrontEnd front) {
    return actions.get(front).keySet();
  }

  /** Returns the front end's error, if it refused. */
  Optional<String> run(Step step) throws Exception {
    try {
      actions.get(step.front()).get(step.operation()).run(step);
      return Optional.empty();
    } catch (IOException | S3Exception | StatusRuntimeException e) {
      return Optional.of(e.toString());
    }
  }

  String command(String... words) throws IOException {
    TestCluster.Run run = cluster.run(words);
    require(run.code() == 0, run.err());
    return run.out().strip();
  }

  private Map<Operation, Action> table(FrontEnd front) {
    return actions.computeIfAbsent(front, _ -> new EnumMap<>(Operation.class));
  }

  private void addCommandLine() {
    Map<Operation, Action> on = table(FrontEnd.CLI);
    Action put = s -> command("put", Files.writeString(upload, s.text()).toString(), s.path());
    on.put(Operation.CREATE_TOP, s -> command("mkdir", s.path()));
    on.put(Operation.CREATE_DIRECTORY, s -> command("mkdir", s.path()));
    on.put(Operation.WRITE, put);
    on.put(Operation.OVERWRITE, put);
    on.put(Operation.COPY, s -> command("cp", s.path(), s.other()));
    on.put(Operation.COPY_TREE, s -> command("cp", "-r", s.path(), s.other()));
    on.put(Operation.MOVE, s -> command("mv", s.path(), s.other()));
    on.put(Operation.DELETE, s -> command("rm", s.path()));
    on.put(Operation.DELETE_TREE, s -> command("rm", "-r", s.path()));
    on.put(Operation.UNDELETE, s -> command("undelete", s.path()));
    on.put(Operation.SNAPSHOT, s -> command("snapshot", "create", s.path(), s.other()));
    on.put(Operation.RESTORE, s -> command("snapshot", "restore", s.path(), s.other()));
    on.put(Operation.CLONE, s -> command("clone", s.path(), s.other()));
    on.put(Operation.PROMOTE, s -> command("promote", s.path()));
    on.put(Operation.DISCARD, s -> command("discard", s.path()));
  }

  private void addConsole() {
    Map<Operation, Action> on = table(FrontEnd.CONSOLE);
    on.put(Operation.CREATE_TOP, s -> post(s, "buckets/create?name=" + bucket(s.path())));
    on.put(Operation.CREATE_DIRECTORY, s -> post(s, "files/mkdir?"));
    on.put(Operation.WRITE, s -> upload(s, false));
    on.put(Operation.OVERWRITE, s -> upload(s, true));
    on.put(Operation.MOVE, s -> post(s, "files/rename?to=" + s.other()));
    on.put(Operation.DELETE, s -> post(s, "files/delete?"));
    on.put(Operation.DELETE_TREE, s -> post(s, "files/delete?recursive=true"));
    on.put(Operation.SNAPSHOT, s -> post(s, "snapshots/create?name=" + s.other()));
    on.put(Operation.RESTORE, s -> post(s, "snapshots/restore?name=" + s.other()));
    on.put(Operation.CLONE, s -> post(s, "workspaces/create?to=" + s.other()));
    on.put(
        Operation.PROMOTE,
        s ->
            console(
                "POST",
                "workspaces/merge?plan="
                    + console("GET", "workspaces/plan?path=" + s.path()).get("id").asText()));
    on.put(Operation.DISCARD, s -> post(s, "workspaces/discard?"));
  }

  private void upload(Step step, boolean replace) throws Exception {
    post(step, "files/upload?replace=" + replace, Step.contents(step.number()));
  }

  private void post(Step step, String route) throws Exception {
    post(step, route, new byte[0]);
  }

  private void post(Step step, String route, byte[] body) throws Exception {
    send("POST", route + "&path=" + step.path(), body);
  }

  JsonNode console(String method, String route) throws Exception {
    return JSON.readTree(send(method, route, new byte[0]));
  }

  private byte[] send(String method, String route, byte[] body) throws Exception {
    HttpResponse<byte[]> response = console.send(method, route, body);
    require(response.statusCode() == 200, new String(response.body(), UTF_8));
    return response.body();
  }

  private void addMcp() {
    Map<Operation, Action> on = table(FrontEnd.MCP);
    Action write = s -> tool("write", at(s).put("content", s.text()));
    on.put(Operation.CREATE_TOP, s -> tool("mkdir", at(s)));
    on.put(Operation.CREATE_DIRECTORY, s -> tool("mkdir", at(s)));
    on.put(Operation.WRITE, write);
    on.put(Operation.OVERWRITE, write);
    on.put(Operation.MOVE, s -> tool("move", between(s)));
    on.put(Operation.DELETE, s -> tool("delete", at(s)));
    on.put(Operation.DELETE_TREE, s -> tool("delete", at(s).put("recursive", true)));
    on.put(
        Operation.SNAPSHOT,
        s -> tool("snapshot", at(s).put("action", "create").put("name", s.other())));
    on.put(
        Operation.RESTORE,
        s -> tool("snapshot", at(s).put("action", "restore").put("name", s.other())));
    on.put(Operation.CLONE, s -> tool("clone", between(s)));
    on.put(Operation.PROMOTE, s -> tool("promote", at(s)));
    on.put(Operation.DISCARD, s -> tool("discard", at(s)));
  }

  private static ObjectNode at(Step step) {
    return JSON.createObjectNode().put("path", step.path());
  }

  private static ObjectNode between(Step step) {
    return JSON.createObjectNode().put("source", step.path()).put("target", step.other());
  }

  /** Also confirms the plan, if the tool answers with one. */
  void tool(String name, ObjectNode arguments) throws IOException {
    ObjectNode request =
        JSON.createObjectNode().put("jsonrpc", "2.0").put("id", 1).put("method", "tools/call");
    request.putObject("params").put("name", name).set("arguments", arguments);
    ByteArrayOutputStream output = new ByteArrayOutputStream();
    StdioTransport.serve(mcp, new ByteArrayInputStream(JSON.writeValueAsBytes(request)), output);
    JsonNode result = JSON.readTree(output.toByteArray()).path("result");
    require(!result.path("isError").asBoolean(true), result.toString());
    JsonNode token = JSON.readTree(result.at("/content/0/text").asText()).get("token");
    if (token != null && !arguments.has("token")) {
      tool(name, arguments.set("token", token));
    }
  }

  private void addS3() {
    Map<Operation, Action> on = table(FrontEnd.S3);
    Action put = s -> putObject(s.path(), s.text());
    on.put(Operation.CREATE_TOP, s -> gateway.s3.createBucket(b -> b.bucket(bucket(s.path()))));
    on.put(Operation.CREATE_DIRECTORY, s -> putObject(s.path() + "/", ""));
    on.put(Operation.WRITE, put);
    on.put(Operation.OVERWRITE, put);
    on.put(
        Operation.COPY,
        s ->
            gateway.s3.copyObject(
                b ->
                    b.sourceBucket(bucket(s.path()))
                        .sourceKey(key(s.path()))
                        .destinationBucket(bucket(s.other()))
                        .destinationKey(key(s.other()))));
    on.put(
        Operation.DELETE,
        s -> gateway.s3.deleteObject(b -> b.bucket(bucket(s.path())).key(key(s.path()))));
  }

  private void putObject(String path, String text) {
    gateway.s3.putObject(b -> b.bucket(bucket(path)).key(key(path)), RequestBody.fromString(text));
  }

  private void addPython() {
    Map<Operation, Action> on = table(FrontEnd.PYTHON);
    on.put(Operation.CREATE_TOP, s -> call("create_bucket('%s')".formatted(bucket(s.path()))));
    on.put(
        Operation.WRITE,
        s ->
            call(
                "put_batch('%s', {'%s': b'%s'})"
                    .formatted(bucket(s.path()), key(s.path()), s.text())));
    on.put(
        Operation.OVERWRITE,
        s -> call("put('%s', '%s', b'%s')".formatted(bucket(s.path()), key(s.path()), s.text())));
    on.put(
        Operation.DELETE,
        s -> call("delete('%s', '%s')".formatted(bucket(s.path()), key(s.path()))));
    on.put(
        Operation.SNAPSHOT,
        s -> call("snapshots.create('%s'[1:], '%s')".formatted(s.path(), s.other())));
    on.put(
        Operation.RESTORE,
        s -> call("snapshots.restore('%s'[1:], '%s')".formatted(s.path(), s.other())));
    on.put(
        Operation.CLONE,
        s -> call("workspaces.clone('%s'[1:], '%s'[1:])".formatted(s.path(), s.other())));
    on.put(Operation.PROMOTE, s -> call("workspaces.promote('%s'[1:])".formatted(s.path())));
    on.put(Operation.DISCARD, s -> call("workspaces.discard('%s'[1:])".formatted(s.path())));
  }

  void call(String method) throws IOException {
    String outcome = python.outcome("c." + method);
    require("ok".equals(outcome), outcome);
  }

  private void addJava() {
    Map<Operation, Action> on = table(FrontEnd.JAVA);
    Action write =
        s -> {
          BatchWriter writer = new BatchWriter(admin);
          writer.add(NewFile.of(s.path(), Step.contents(s.number())));
          writer.commit();
        };
    on.put(Operation.CREATE_TOP, s -> admin.mkdirs(s.path()));
    on.put(Operation.CREATE_DIRECTORY, s -> admin.mkdirs(s.path()));
    on.put(Operation.WRITE, write);
    on.put(Operation.OVERWRITE, write);
    on.put(Operation.MOVE, s -> admin.rename(s.path(), s.other()));
    on.put(Operation.DELETE, s -> admin.unlink(s.path()));
    on.put(Operation.SNAPSHOT, s -> new Snapshots(admin).create(s.path(), s.other()));
    on.put(Operation.RESTORE, s -> new Snapshots(admin).restore(s.path(), s.other()));
    on.put(Operation.CLONE, s -> new Workspaces(admin).clone(s.path(), s.other()));
    on.put(Operation.PROMOTE, s -> new Workspaces(admin).promote(s.path()));
    on.put(Operation.DISCARD, s -> new Workspaces(admin).discard(s.path()));
  }

  private void addCsi() {
    Map<Operation, Action> on = table(FrontEnd.CSI);
    on.put(Operation.CREATE_TOP, s -> csi.create(CsiPlugin.volume(name(s.path()), 1 << 20)));
    on.put(
        Operation.CLONE,
        s ->
            csi.create(
                CsiPlugin.volume(name(s.other()), 1 << 20)
                    .setVolumeContentSource(
                        VolumeContentSource.newBuilder().setVolume(volume(s.path())))));
    on.put(
        Operation.DELETE_TREE,
        s -> csi.call("Controller/DeleteVolume", volume(s.path()), CsiPlugin.EMPTY));
  }

  private static Reference.Builder volume(String path) {
    return Reference.newBuilder().setId(name(path));
  }

  private static String name(String path) {
    return path.substring(path.lastIndexOf('/') + 1);
  }

  private static String bucket(String path) {
    return path.split("/", 3)[1];
  }

  private static String key(String path) {
    return path.split("/", 3)[2];
  }

  private static void require(boolean succeeded, String error) throws IOException {
    if (!succeeded) {
      throw new IOException(error);
    }
  }

  @Override
  public void close() throws Exception {
    try (gateway;
        mcp;
        csi;
        python) {
      console.server().close();
    }
  }
}
