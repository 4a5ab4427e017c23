package io.sandstore.client.internal.merge;

import static io.sandstore.tree.internal.ClusterPaths.join;
import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.util.Objects.requireNonNull;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.FileStat;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.tree.AtomicFile;
import io.sandstore.host.internal.Digests;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.wire.Errno;
import java.io.BufferedOutputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.security.DigestOutputStream;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.zip.CRC32;
import java.util.zip.CheckedOutputStream;
import java.util.zip.Deflater;
import java.util.zip.DeflaterOutputStream;
import org.eclipse.jgit.internal.storage.file.BasePackIndexWriter;
import org.eclipse.jgit.lib.ObjectId;
import org.eclipse.jgit.transport.PackedObjectInfo;
import org.eclipse.jgit.util.io.CountingOutputStream;

/**
 * Adds packs and directories to a git directory. They get its permissions, and its owner and group
 * as far as the caller may set those. Not thread-safe.
 */
final class GitWriter {
  private static final String PACKS = "objects/pack";
  private static final long PACK_HEADER = 0x5041434b_00000002L; // PACK, version 2
  private static final int BATCH_OBJECTS = 256;
  private static final int BUFFER_BYTES = 64 << 10;

  private interface Writing {
    void writeTo(OutputStream out) throws IOException;
  }

  private interface Attributes {
    void set(AttributeChange change) throws IOException;
  }

  private final SandstoreClient client;
  private final GitDirectory git;
  private final FileStat top;
  private final Set<String> created = new HashSet<>();

  GitWriter(SandstoreClient client, GitDirectory git) {
    this.client = client;
    this.git = git;
    this.top = requireNonNull(git.entries().get(""));
  }

  /** Creates a directory of the listed part of the git directory, and its parents. */
  void createDirectory(String name) throws IOException {
    if (!git.hasDirectory(name) && created.add(name)) {
      createDirectory(ClusterPaths.parent(name));
      String path = join(git.path(), name);
      if (Attempts.run(() -> client.mkdir(path, top.mode() & 0777), Errno.EEXIST)) {
        adopt(change -> client.lsetattr(path, change), top.mode() & 02777);
      }
    }
  }

  /**
   * Writes a pack without deltas, and then its index, which makes git see it. Neither gets a name
   * if an object fails its verification.
   */
  void writePack(Map<ObjectId, Integer> types, VerifiedObjects objects) throws IOException {
    MessageDigest ids = Digests.create("SHA-1");
    types.keySet().forEach(id -> ids.update(id.name().getBytes(US_ASCII)));
    // A repeated merge replaces the pack of an earlier attempt, which has the same contents.
    String name = PACKS + "/pack-" + HexFormat.of().formatHex(ids.digest());
    createDirectory(PACKS);
    List<PackedObjectInfo> entries = new ArrayList<>();
    byte[] checksum = new byte[ids.getDigestLength()];
    write(
        name + ".pack",
        out -> {
          MessageDigest digest = Digests.create("SHA-1");
          entries.addAll(writeObjects(new DigestOutputStream(out, digest), types, objects));
          ByteBuffer.wrap(checksum).put(digest.digest());
          out.write(checksum);
        });
    Collections.sort(entries);
    write(name + ".idx", out -> BasePackIndexWriter.createVersion(out, 2).write(entries, checksum));
  }

  private static List<PackedObjectInfo> writeObjects(
      OutputStream file, Map<ObjectId, Integer> types, VerifiedObjects objects) throws IOException {
    CRC32 crc = new CRC32();
    CountingOutputStream out = new CountingOutputStream(new CheckedOutputStream(file, crc));
    DataOutputStream header = new DataOutputStream(out);
    header.writeLong(PACK_HEADER);
    header.writeInt(types.size());
    List<ObjectId> ids = List.copyOf(types.keySet());
    List<PackedObjectInfo> entries = new ArrayList<>();
    try (Deflater deflater = new Deflater()) {
      for (ObjectId id : ids) {
        if (entries.size() % BATCH_OBJECTS == 0) {
          objects.prefetch(
              ids.subList(entries.size(), Math.min(ids.size(), entries.size() + BATCH_OBJECTS)));
        }
        PackedObjectInfo entry = new PackedObjectInfo(id);
        entry.setOffset(out.getCount());
        crc.reset();
        deflater.reset();
        DeflaterOutputStream deflated = new DeflaterOutputStream(out, deflater, 8192);
        objects.copy(
            id,
            requireNonNull(types.get(id)),
            (type, size) -> {
              writeObjectHeader(out, type, size);
              return deflated;
            });
        deflated.finish();
        entry.setCRC((int) crc.getValue());
        entries.add(entry);
      }
    }
    return entries;
  }

  private static void writeObjectHeader(OutputStream out, int type, long size) throws IOException {
    int next = (type << 4) | (int) (size & 15);
    for (long rest = size >>> 4; rest != 0; rest >>>= 7) {
      out.write(next | 0x80);
      next = (int) (rest & 0x7f);
    }
    out.write(next);
  }

  private void write(String name, Writing writing) throws IOException {
    new AtomicFile(client, join(git.path(), name))
        .mode(AtomicFile.PRIVATE)
        .write(
            file -> {
              OutputStream out = new BufferedOutputStream(streamTo(file), BUFFER_BYTES);
              writing.writeTo(out);
              out.flush();
              adopt(file::setattr, top.mode() & 0444);
            });
  }

  private static OutputStream streamTo(SandFile file) {
    return new OutputStream() {
      @Override
      public void write(int one) throws IOException {
        write(new byte[] {(byte) one}, 0, 1);
      }

      @Override
      public void write(byte[] bytes, int offset, int length) throws IOException {
        file.write(ByteBuffer.wrap(bytes, offset, length));
      }
    };
  }

  private void adopt(Attributes target, int mode) throws IOException {
    AttributeChange permissions = AttributeChange.NONE.withMode(mode);
    if (!Attempts.run(() -> target.set(permissions.withOwner(top.uid(), top.gid())), Errno.EPERM)
        && !Attempts.run(() -> target.set(permissions.withGid(top.gid())), Errno.EPERM)) {
      target.set(permissions);
    }
  }
}
