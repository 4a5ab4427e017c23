package io.sandstore.checks.compatibility;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.stream.Collectors.toSet;

import io.sandstore.devcluster.LocalCluster;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/**
 * A release, whose documented API is compiled from the git history on first use.
 *
 * <p>At a release, update {@link #PREVIOUS} and documented-types.txt, and run {@code make
 * record-surface}.
 *
 * @param commit the full hash
 * @param modules directories of the modules that have documented types, and of the modules that
 *     those need; the one with the .proto files first
 */
record Release(String version, String commit, List<String> modules) {

  static final Release PREVIOUS =
      new Release(
          "0.5.0",
          "6e3fe511ba3709ddbd72dde841fc485de2905f16",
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
              "clients/client",
              "clients/backup",
              "testing/sim"));

  private static final Path ROOT = Path.of("../..").toAbsolutePath().normalize();
  private static final Path CACHE = Path.of("target/releases").toAbsolutePath();

  /**
   * Returns a jar with the given types and what they need, which cannot be run. It is cached in
   * target/.
   */
  Path jar(Set<String> types) throws IOException, InterruptedException {
    Path jar = CACHE.resolve("%s-%08x.jar".formatted(commit, types.hashCode()));
    if (!Files.exists(jar)) {
      Path work = Files.createTempDirectory(Files.createDirectories(CACHE), version + "-");
      Path sources = export(ROOT, work);
      MethodBodies.remove(files(sources, ".java"));
      generateMessages(sources);
      List<Path> classPath = new ArrayList<>(ClassPath.libraries());
      classPath.add(sources);
      modules.forEach(module -> classPath.add(sources.resolve(module + "/src/main/java")));
      Set<String> names =
          types.stream().map(type -> type.replace('.', '/') + ".java").collect(toSet());
      List<Path> roots =
          files(sources, ".java").stream()
              .filter(file -> names.stream().anyMatch(file::endsWith))
              .toList();
      Files.move(Javac.compile(roots, classPath, work), jar);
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
    for (Path proto : protos) { // protoc does not mark the alias of an enum value as deprecated.
      Files.write(
          proto,
          Files.readAllLines(proto).stream()
              .filter(line -> !line.matches(".*(allow_alias|deprecated) = true.*"))
              .toList());
    }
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
