package io.sandstore.workspaces;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sandstore.client.DefaultMode;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.tree.AtomicFile;
import io.sandstore.host.internal.Digests;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.HexFormat;
import java.util.Optional;

/**
 * The last review of a workspace. It is stored in a directory of the cluster that only admins can
 * enter, because an agent can write every local file that its reviewer can.
 */
public final class ReviewRecord {

  private static final String DIRECTORY = WorkspaceNames.HOME + "/.reviews";

  /**
   * @param reviewer the local user, so that one admin's review does not stand in for another's
   */
  public record Review(String version, boolean withIgnored, String reviewer) {

    /** The first of the record's four lines. */
    private static final String FORMAT = "1";

    byte[] encode() {
      return String.join("\n", FORMAT, version, "" + withIgnored, reviewer).getBytes(UTF_8);
    }

    /** Returns empty for a malformed record or another format, which counts as no review. */
    static Optional<Review> decode(byte[] bytes) {
      String[] lines = new String(bytes, UTF_8).split("\n", 4);
      return lines.length == 4 && lines[0].equals(FORMAT)
          ? Optional.of(new Review(lines[1], Boolean.parseBoolean(lines[2]), lines[3]))
          : Optional.empty();
    }
  }

  private final SandstoreClient client;
  private final String file;

  public ReviewRecord(SandstoreClient client, String workspace) {
    this.client = client;
    this.file = DIRECTORY + "/" + HexFormat.of().formatHex(Digests.sha256(workspace));
  }

  public static String reviewer() {
    return System.getProperty("user.name", "");
  }

  /** Returns false if the caller may not record reviews. */
  public boolean isAvailable() throws IOException {
    return client.effectiveIdentity().uid() == 0;
  }

  /** Returns false unless {@link #isAvailable}. */
  public boolean write(String version, boolean withIgnored) throws IOException {
    byte[] text = new Review(version, withIgnored, reviewer()).encode();
    if (!isAvailable()) {
      return false;
    }
    delete(); // A replacement would keep the old file's owner.
    AtomicFile record = new AtomicFile(client, file).mode(AtomicFile.PRIVATE);
    if (!Attempts.run(() -> record.write(text), Errno.ENOENT)) {
      client.mkdirs(WorkspaceNames.HOME, DefaultMode.CONTAINER);
      Attempts.run(() -> client.mkdir(DIRECTORY, 0700), Errno.EEXIST);
      record.write(text);
    }
    return true;
  }

  public Optional<Review> read() throws IOException {
    // Whoever owns /workspaces could replace the directory, but cannot create a file of root's.
    if (Attempts.get(() -> client.lstat(file), Errno.ENOENT, Errno.EACCES)
        .filter(stat -> stat.isFile() && stat.uid() == 0 && stat.mode() == AtomicFile.PRIVATE)
        .isEmpty()) {
      return Optional.empty();
    }
    return Attempts.get(() -> client.readAll(file), Errno.ENOENT, Errno.EACCES)
        .flatMap(Review::decode);
  }

  /** Returns whether there was a record. */
  boolean delete() throws IOException {
    return Attempts.run(() -> client.unlink(file), Errno.ENOENT, Errno.EACCES, Errno.ENOTDIR);
  }
}
