package io.sandstore.integration;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.nio.file.LinkOption.NOFOLLOW_LINKS;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.FileStat;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.tree.AtomicFile;
import io.sandstore.client.internal.tree.TreeEntry;
import io.sandstore.client.internal.tree.TreeWalk;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;

/** Runs real git in a local directory, and mirrors its subdirectories to and from a cluster. */
public record GitMirror(SandstoreClient client, Path root) {
  private static final String PRELUDE =
      """
      commit() { mkdir -p "$(dirname "$1")"; echo "${2:-$1}" >"$1"; git add -f "$1"; git commit -qm "$1"; }
      """;

  /** Runs a script, in which {@code commit FILE [TEXT]} is defined, and returns its output. */
  public String sh(String directory, String script) throws Exception {
    ProcessBuilder shell =
        new ProcessBuilder("sh", "-ec", PRELUDE + script)
            .directory(Files.createDirectories(root.resolve(directory)).toFile())
            .redirectErrorStream(true);
    Path config =
        Files.writeString(
            root.resolve("gitconfig"),
            """
            [user]
            name = Test
            email = test@example.invalid
            [init]
            defaultBranch = main
            templateDir =
            [core]
            fsync = none
            [maintenance]
            auto = false
            [protocol "file"]
            allow = always
            """);
    Map<String, String> environment = shell.environment();
    environment.keySet().removeIf(name -> name.startsWith("GIT_") || name.startsWith("XDG_"));
    environment.put("HOME", root.toString());
    environment.put("GIT_CONFIG_GLOBAL", config.toString());
    environment.put("GIT_CONFIG_NOSYSTEM", "1");
    environment.put("GIT_CEILING_DIRECTORIES", root.toString());
    Process process = shell.start();
    process.getOutputStream().close();
    String text = new String(process.getInputStream().readAllBytes(), UTF_8).strip();
    assertThat(process.waitFor()).as("%s%n%s", script, text).isZero();
    return text;
  }

  /** Makes {@code /NAME} equal to the local directory, and leaves equal files alone. */
  public void upload(String name) throws IOException {
    String top = "/" + name;
    client.mkdirs(top);
    Set<Path> equal = new HashSet<>();
    TreeWalk walk = TreeWalk.of(client.parts(), top).revisitDirectories();
    for (TreeEntry entry = walk.next(); entry != null; entry = walk.next()) {
      Path local = root.resolve(name).resolve(entry.path());
      if (isEqual(local, entry.below(top), entry.stat())) {
        equal.add(local);
      } else if (!entry.stat().isDirectory()) {
        client.unlink(entry.below(top));
      } else if (entry.leaving()) {
        client.rmdir(entry.below(top));
      }
    }
    for (Path local : paths(name)) {
      String path = "/" + root.relativize(local);
      if (equal.contains(local)) {
        continue;
      }
      if (Files.isSymbolicLink(local)) {
        client.symlink(Files.readSymbolicLink(local).toString(), path);
      } else if (Files.isDirectory(local)) {
        client.mkdir(path, 0755);
      } else {
        new AtomicFile(client, path).write(Files.readAllBytes(local));
      }
    }
  }

  private boolean isEqual(Path local, String path, FileStat stat) throws IOException {
    return switch (stat.type()) {
      case DIRECTORY -> Files.isDirectory(local, NOFOLLOW_LINKS);
      case SYMLINK ->
          Files.isSymbolicLink(local)
              && Files.readSymbolicLink(local).toString().equals(client.readlink(path));
      default ->
          Files.isRegularFile(local, NOFOLLOW_LINKS)
              && Arrays.equals(Files.readAllBytes(local), client.readAll(path));
    };
  }

  /** Replaces the local directory with {@code /NAME}. */
  public void download(String name) throws IOException {
    for (Path local : paths(name).reversed()) {
      Files.delete(local);
    }
    TreeWalk walk = TreeWalk.of(client.parts(), "/" + name);
    for (TreeEntry entry = walk.next(); entry != null; entry = walk.next()) {
      Path local = root.resolve(name).resolve(entry.path());
      String path = entry.below("/" + name);
      switch (entry.stat().type()) {
        case DIRECTORY -> Files.createDirectory(local);
        case SYMLINK -> Files.createSymbolicLink(local, Path.of(client.readlink(path)));
        default -> Files.write(local, client.readAll(path));
      }
    }
  }

  /** Lists a local directory, itself first. */
  private List<Path> paths(String name) throws IOException {
    try (Stream<Path> all = Files.walk(root.resolve(name))) {
      return all.sorted().toList();
    }
  }
}
