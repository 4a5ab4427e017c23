package io.sandstore.compare;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;

/** Generates the inputs of the workloads on the local disk, from a fixed seed. */
final class WorkloadInputs {

  private static final int FILES = 1000;
  private static final int LARGE_MEBIBYTES = 256;
  private static final int MAPPED_MEBIBYTES = 1024;
  private static final int PACKAGES = 50;
  private static final int FILES_PER_PACKAGE = 20;

  private final Path directory;
  private final double scale;
  private final Commands commands;
  private final Random random = new Random(1);
  private final List<String> sources = new ArrayList<>();

  /** Creates the directory, with the inputs that the given workloads need. */
  WorkloadInputs(Path directory, double scale, Set<Workload> workloads, Commands commands)
      throws IOException, InterruptedException {
    this.directory = Files.createDirectory(directory);
    this.scale = scale;
    this.commands = commands;
    writeSourceTree();
    if (workloads.contains(Workload.GIT_CLONE)) {
      commitSourceTree();
    }
    if (workloads.contains(Workload.NPM_INSTALL)) {
      writePackages();
    }
  }

  /** Returns the number of files in the source tree, which is also the number of small files. */
  int files() {
    return scaled(FILES);
  }

  int largeMebibytes() {
    return scaled(LARGE_MEBIBYTES);
  }

  int mappedMebibytes() {
    return scaled(MAPPED_MEBIBYTES);
  }

  /** Returns the number of files in all npm packages. */
  int packagedFiles() {
    return scaled(PACKAGES) * FILES_PER_PACKAGE;
  }

  /** Returns the relative paths of the files in the archive and in the repository. */
  List<String> sources() {
    return List.copyOf(sources);
  }

  Path archive() {
    return directory.resolve("sources.tar");
  }

  Path repository() {
    return directory.resolve("repository");
  }

  /** Returns a package.json that depends on every generated package by its absolute path. */
  Path manifest() {
    return directory.resolve("package.json");
  }

  private int scaled(int count) {
    return Math.max(1, Math.toIntExact(Math.round(count * scale)));
  }

  private void writeSourceTree() throws IOException, InterruptedException {
    for (int i = 0; i < files(); i++) {
      sources.add("src/main/module%d/part%d/Source%d.java".formatted(i % 10, i % 50, i));
      writeText(repository().resolve(sources.getLast()));
    }
    commands.run(repository(), "tar", "--sort=name", "-cf", archive(), "src");
  }

  private void commitSourceTree() throws IOException, InterruptedException {
    commands.run(repository(), "git", "init", "--quiet");
    commands.run(repository(), "git", "config", "gc.auto", "0");
    commands.run(repository(), "git", "config", "user.name", "Benchmark");
    commands.run(repository(), "git", "config", "user.email", "benchmark@example.invalid");
    commands.run(repository(), "git", "add", "src");
    commands.run(repository(), "git", "commit", "--quiet", "--message=Add sources");
    commands.run(repository(), "git", "repack", "-a", "-d", "-q");
  }

  private void writePackages() throws IOException, InterruptedException {
    ObjectMapper json = new ObjectMapper();
    Map<String, String> dependencies = new TreeMap<>();
    for (int i = 0; i < scaled(PACKAGES); i++) {
      String name = "generated-" + i;
      Path content = directory.resolve(name).resolve("package");
      for (int file = 1; file < FILES_PER_PACKAGE; file++) {
        writeText(content.resolve("lib/part%d/module%d.js".formatted(file % 3, file)));
      }
      json.writeValue(
          content.resolve("package.json").toFile(), Map.of("name", name, "version", "1.0.0"));
      Path tarball = directory.resolve(name + ".tgz");
      commands.run(directory.resolve(name), "tar", "-czf", tarball, "package");
      dependencies.put(name, "file:" + tarball);
    }
    json.writeValue(manifest().toFile(), Map.of("private", true, "dependencies", dependencies));
  }

  /** Writes random text. Sizes are log-normal with a median of 3 kB, like those of source files. */
  private void writeText(Path file) throws IOException {
    byte[] bytes = new byte[(int) (2250 * Math.exp(random.nextGaussian()))];
    random.nextBytes(bytes);
    Files.createDirectories(file.getParent());
    Files.write(file, Base64.getEncoder().encode(bytes));
  }
}
