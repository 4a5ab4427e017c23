package io.sandstore.integration.upgrade;

import io.sandstore.client.DirectoryPage;
import io.sandstore.client.ExtendedAttributes;
import io.sandstore.client.FileStat;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.Map;
import java.util.TreeMap;

/** Describes a tree by everything that an upgrade, a rollback and a restore must preserve. */
final class TreeListing {

  private final SandstoreClient client;
  private final String root;
  private final boolean posix;
  private final Map<String, String> descriptions = new TreeMap<>();
  private final Map<Long, String> firstNames = new HashMap<>();

  /**
   * Creates an empty listing of paths relative to a root.
   *
   * @param posix false below feature level 3, which has no extended attributes and no nanoseconds
   */
  TreeListing(SandstoreClient client, String root, boolean posix) {
    this.client = client;
    this.root = root;
    this.posix = posix;
  }

  /** Returns a description of each entry below a directory, by relative path. */
  static Map<String, String> of(SandstoreClient client, String root) throws IOException {
    TreeListing listing = new TreeListing(client, root, true);
    listing.addChildren("");
    return listing.descriptions;
  }

  Map<String, String> descriptions() {
    return descriptions;
  }

  static byte[] read(SandstoreClient client, String path) throws IOException {
    try (SandFile file = client.open(path, EnumSet.of(OpenFlag.O_RDONLY), 0)) {
      ByteBuffer bytes = ByteBuffer.allocate(Math.toIntExact(file.stat().size()));
      while (bytes.hasRemaining()) {
        if (file.read(bytes) <= 0) {
          throw new IOException(path + " ends before its size, at " + bytes.position());
        }
      }
      return bytes.array();
    }
  }

  /** Adds an entry and everything below it. */
  void add(String name) throws IOException {
    FileStat stat = client.lstat(root + name);
    descriptions.put(name, describe(name, stat));
    if (stat.type() == FileStat.Type.DIRECTORY) {
      addChildren(name);
    }
  }

  private void addChildren(String directory) throws IOException {
    for (DirectoryPage.Entry entry : client.readdir(root + directory)) {
      add(directory + "/" + entry.name());
    }
  }

  private String describe(String name, FileStat stat) throws IOException {
    String path = root + name;
    String content =
        switch (stat.type()) {
          case FILE -> sha256(read(client, path));
          case SYMLINK -> client.readlink(path);
          default -> "";
        };
    Map<String, String> xattrs = new TreeMap<>();
    if (posix) {
      ExtendedAttributes attributes = client.lxattrs(path);
      for (String key : attributes.list()) {
        xattrs.put(key, HexFormat.of().formatHex(attributes.get(key)));
      }
    }
    return "%s mode=%o owner=%d:%d size=%d links=%d first=%s mtime=%d.%06d content=%s xattrs=%s"
        .formatted(
            stat.type(),
            stat.mode(),
            stat.uid(),
            stat.gid(),
            stat.size(),
            stat.links(),
            firstNames.computeIfAbsent(stat.inode(), inode -> name),
            stat.mtimeMs(),
            posix ? stat.mtimeNs() : 0,
            content,
            xattrs);
  }

  private static String sha256(byte[] bytes) {
    try {
      return HexFormat.of().formatHex(MessageDigest.getInstance("SHA-256").digest(bytes));
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException(e);
    }
  }
}
