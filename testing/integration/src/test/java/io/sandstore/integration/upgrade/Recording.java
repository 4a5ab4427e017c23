package io.sandstore.integration.upgrade;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.github.luben.zstd.ZstdInputStream;
import com.github.luben.zstd.ZstdOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveInputStream;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;

/**
 * The manifest of a cluster that {@link Recorder} killed under load. Its archive also has the data
 * directory of each node and, from feature level 8, a backup of the root.
 *
 * @param level the feature level at the time of the kill
 * @param listedAt the feature level at which {@link ClusterListing} created the listing
 * @param nodes the three nodes
 * @param objects the S3 listing of {@link S3Gateway#BUCKET}; empty if no gateway ran
 * @param hasVolume whether {@link CsiVolumes#record} ran
 * @param load the writes that were acknowledged after the listing
 */
record Recording(
    String profile,
    int level,
    int listedAt,
    Map<Role, Node> nodes,
    Map<String, String> listing,
    List<String> objects,
    boolean hasVolume,
    Load.Acknowledged load) {

  /** The roles of the nodes, in the order in which they were killed. */
  enum Role {
    /** Lacks committed entries and their blocks. */
    LAGGING,
    /** Has every committed entry. */
    FOLLOWER,
    /** Also has entries that are not committed. */
    PRIMARY
  }

  record Node(String name, long memberId) {}

  static final String BACKUP = "backup";

  private static final Path FIXTURES = Path.of("src/test/resources/formats/clusters");
  private static final String SUFFIX = ".tar.zst";
  private static final String MANIFEST = "recording.json";
  private static final ObjectMapper JSON = new ObjectMapper();

  /** A window of 128 MiB finds the copies on other nodes, and needs no option to decompress. */
  private static final int WINDOW_LOG = 27;

  /** Returns the names of all recordings, oldest release first. */
  static List<String> names() throws IOException {
    try (Stream<Path> files = Files.list(FIXTURES)) {
      return files.map(file -> file.getFileName().toString().replace(SUFFIX, "")).sorted().toList();
    }
  }

  static Path archive(String name) {
    return FIXTURES.resolve(name + SUFFIX);
  }

  /** Extracts a recording into the directory of a {@link MixedCluster} that has not started. */
  static Recording extract(String name, Path directory) throws IOException {
    try (var tar =
        new TarArchiveInputStream(new ZstdInputStream(Files.newInputStream(archive(name))))) {
      for (TarArchiveEntry entry = tar.getNextEntry(); entry != null; entry = tar.getNextEntry()) {
        Path path = entry.resolveIn(directory);
        Files.createDirectories(entry.isDirectory() ? path : path.getParent());
        if (!entry.isDirectory()) {
          Files.copy(tar, path);
        }
      }
    }
    return JSON.readValue(directory.resolve(MANIFEST).toFile(), Recording.class);
  }

  /**
   * Archives this manifest with the nodes and the backup in a cluster's directory.
   *
   * @throws IOException if a file contains a private key, or a path of the user or the checkout
   */
  void save(String name, Path directory) throws IOException {
    JSON.writerWithDefaultPrettyPrinter().writeValue(directory.resolve(MANIFEST).toFile(), this);
    Path archive = directory.resolve(name + SUFFIX);
    try (Stream<Path> paths = Files.walk(directory);
        var tar =
            new TarArchiveOutputStream(
                new ZstdOutputStream(Files.newOutputStream(archive), 9).setLong(WINDOW_LOG))) {
      tar.setLongFileMode(TarArchiveOutputStream.LONGFILE_POSIX);
      for (Path path : paths.map(directory::relativize).filter(this::includes).sorted().toList()) {
        add(tar, directory.resolve(path), path.toString());
      }
    }
    Files.createDirectories(FIXTURES);
    Files.move(archive, archive(name));
  }

  private boolean includes(Path relative) {
    String top = relative.getName(0).toString();
    return top.equals(MANIFEST)
        || top.equals(BACKUP)
        || nodes.values().stream().anyMatch(node -> node.name().equals(top));
  }

  private static void add(TarArchiveOutputStream tar, Path path, String name) throws IOException {
    boolean isDirectory = Files.isDirectory(path);
    byte[] bytes = isDirectory ? new byte[0] : Files.readAllBytes(path);
    String text = new String(bytes, UTF_8);
    String home = System.getProperty("user.home") + "/";
    for (String unwanted : List.of("PRIVATE KEY", home, Release.CHECKOUT.toString())) {
      if (text.contains(unwanted)) {
        throw new IOException("%s contains '%s'".formatted(path, unwanted));
      }
    }
    TarArchiveEntry entry = new TarArchiveEntry(isDirectory ? name + "/" : name);
    entry.setSize(bytes.length);
    entry.setModTime(FileTime.fromMillis(0));
    tar.putArchiveEntry(entry);
    tar.write(bytes);
    tar.closeArchiveEntry();
  }
}
