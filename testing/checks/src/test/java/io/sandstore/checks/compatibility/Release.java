package io.sandstore.checks.compatibility;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sandstore.devcluster.LocalCluster;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/**
 * An earlier release, whose classes are compiled from the git history on first use.
 *
 * <p>At a release, add it to {@link #ALL} and run {@code make record-surface}.
 *
 * @param commit the full hash
 * @param modules directories of the modules whose public classes must stay compatible, and of the
 *     modules that those need; the one with the .proto files first
 */
record Release(String version, String commit, List<String> modules) {

  /** The libraries only: 0.1.0 had no extension ports, so no program could plug into its server. */
  static final Release V0_1_0 =
      new Release(
          "0.1.0", "86897540b793f1efdc535d1e93133b76ed1c48e5", List.of("wire", "base", "client"));

  /** Every shipped jar. */
  static final Release V0_2_0 =
      new Release(
          "0.2.0",
          "eb4f7c37116ed74e82e3cde4d6d491c0295866d7",
          List.of(
              "wire",
              "base",
              "replication",
              "raft",
              "blocks",
              "chain",
              "profiles",
              "node",
              "control",
              "client",
              "mount",
              "s3",
              "bench",
              "testkit",
              "cli"));

  /** Every shipped jar. */
  static final Release V0_3_0 =
      new Release(
          "0.3.0",
          "f833d8a3ee1083b8072c6bbd390c61bc8b50fc2d",
          List.of(
              "core/wire",
              "core/base",
              "core/replication",
              "server/raft",
              "server/blocks",
              "server/chain",
              "server/rocksdb",
              "server/profiles",
              "server/node",
              "server/control",
              "clients/client",
              "clients/mount",
              "clients/backup",
              "clients/s3",
              "clients/mcp",
              "clients/csi",
              "tools/bench",
              "tools/devcluster",
              "tools/cli"));

  /** Every shipped jar. */
  static final Release V0_4_0 =
      new Release(
          "0.4.0",
          "21895bde865ec2c54e472f02c454a12184ddaace",
          Stream.concat(V0_3_0.modules.stream(), Stream.of("server/web")).toList());

  /** Every shipped jar. The release follows this commit, and its jars have the same API. */
  static final Release V0_5_0 =
      new Release(
          "0.5.0",
          "7617e00ed12a3c664cff2ecdb6f58d74fc3722e6",
          Stream.concat(V0_4_0.modules.stream(), Stream.of("server/zstd")).toList());

  static final List<Release> ALL = List.of(V0_1_0, V0_2_0, V0_3_0, V0_4_0, V0_5_0);

  private static final Path ROOT = Path.of("../..").toAbsolutePath().normalize();
  private static final Path CACHE = Path.of("target/releases").toAbsolutePath();

  /** Returns a jar with the release's API, which cannot be run. It is cached in target/. */
  Path jar() throws IOException, InterruptedException {
    Path jar = CACHE.resolve("%s-%08x.jar".formatted(commit, modules.hashCode()));
    if (!Files.exists(jar)) {
      Path work = Files.createTempDirectory(Files.createDirectories(CACHE), version + "-");
      Path sources = export(ROOT, work);
      generateMessages(sources);
      List<Path> java = files(sources, ".java");
      for (Path file : java) { // Up to 0.4.0, two classes used gRPC's relocated copy of Netty.
        Files.writeString(file, Files.readString(file).replace("io.grpc.netty.shaded.", ""));
      }
      MethodBodies.remove(java);
      Files.move(Javac.compile(java, ClassPath.libraries(), work), jar);
      LocalCluster.wipe(work);
    }
    return jar;
  }

  /** Copies the modules' main sources from a repository into a new directory in {@code work}. */
  Path export(Path repository, Path work) throws IOException, InterruptedException {
    String need = "cannot read release %s (commit %s): ".formatted(version, commit);
    if (!Files.exists(repository.resolve(".git"))) {
      throw new IOException(need + repository + " has no .git; run the tests in a git clone");
    }
    Path zip = work.resolve("sources.zip");
    List<String> archive = new ArrayList<>(List.of("git", "archive", "-0", "-o", zip.toString()));
    archive.add(commit);
    modules.forEach(module -> archive.add(module + "/src/main"));
    run(repository, archive, need + "if the clone is shallow, run 'git fetch --unshallow'");
    Path sources = work.resolve("sources");
    try (FileSystem zipped = FileSystems.newFileSystem(zip)) {
      for (Path file : files(zipped.getPath("/"), "")) {
        Path copy = sources.resolve(file.toString().substring(1));
        Files.createDirectories(copy.getParent());
        Files.copy(file, copy);
      }
    }
    return sources;
  }

  private void generateMessages(Path sources) throws IOException, InterruptedException {
    List<Path> protos = files(sources, ".proto");
    Path include = sources.resolve(modules.getFirst()).resolve("src/main/proto");
    Path timestamp =
        Files.createDirectories(include.resolve("google/protobuf")).resolve("timestamp.proto");
    try (InputStream definition =
        Release.class.getResourceAsStream("/google/protobuf/timestamp.proto")) {
      Files.copy(definition, timestamp);
    }
    List<String> protoc =
        new ArrayList<>(List.of(protoc().toString(), "-I" + include, "--java_out=" + sources));
    protos.forEach(proto -> protoc.add(proto.toString()));
    run(sources, protoc, "cannot generate the messages of release " + version);
    if (!files(sources, "DeprecatedFields.java").isEmpty()) {
      addDeprecatedFields(sources.resolve("io/sandstore/wire"));
    }
  }

  /**
   * Adds the aliases of renamed fields to the generated messages, as the wire module's POM does.
   */
  private static void addDeprecatedFields(Path messages) throws IOException {
    String point = "// @@protoc_insertion_point\\(%s:sandstore\\.v1\\.(%s)\\)";
    String renamed = "NodeStatus|Header|WriteBlockReply|NewExtent|BlockRecord";
    for (Path file : files(messages, ".java")) {
      Files.writeString(
          file,
          Files.readString(file)
              .replaceAll(point.formatted("interface_extends", renamed), "DeprecatedFields.Of$1,")
              .replaceAll(
                  point.formatted("builder_implements", renamed), "DeprecatedFields.Of$1Builder,"));
    }
  }

  /** Returns the compiler that the build of the wire module downloaded. */
  private static Path protoc() throws IOException {
    Path plugin = ROOT.resolve("core/wire/target/protobuf-maven-plugin");
    return files(plugin, ".exe").stream()
        .filter(file -> file.getFileName().toString().startsWith("protoc"))
        .findFirst()
        .orElseThrow(() -> new IOException("no protoc in " + plugin + ": run 'make clean test'"));
  }

  private static List<Path> files(Path directory, String suffix) throws IOException {
    try (Stream<Path> all = Files.walk(directory)) {
      return all.filter(Files::isRegularFile).filter(f -> f.toString().endsWith(suffix)).toList();
    }
  }

  private static void run(Path directory, List<String> command, String failure)
      throws IOException, InterruptedException {
    Process process =
        new ProcessBuilder(command).directory(directory.toFile()).redirectErrorStream(true).start();
    String output = new String(process.getInputStream().readAllBytes(), UTF_8);
    if (process.waitFor() != 0) {
      throw new IOException(failure + "\n" + output);
    }
  }

  @Override
  public String toString() {
    return version;
  }
}
