package io.sandstore.console;

import io.sandstore.client.FileStat;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.TarReader;
import io.sandstore.client.WholeFiles;
import io.sandstore.client.internal.tree.AtomicFile;
import io.sandstore.rpc.PosixException;
import io.sandstore.text.Units;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.trees.ClusterFiles;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Uploads, downloads and previews the contents of files. */
record ContentRoutes(SandstoreClient client, Tickets tickets, UploadRaces races) {
  static final int PREVIEW_BYTES_MAX = 16 << 20;
  static final int PAGE_MEMBERS = 100;

  private static final int CHUNK_BYTES = 1 << 20;
  private static final int TAR_BLOCK_BYTES = 512;

  /** A regular file in a tar archive, with the range of its data. */
  record ShardMember(String name, long offset, long size) {}

  /**
   * @param next the offset at which the next page starts, or 0 on the last page
   */
  record ShardPage(List<ShardMember> members, long next) {}

  void addTo(Routes routes) {
    routes.get("files/read", this::read);
    routes.get("files/shard", this::listShard);
    routes.post("files/download", this::download);
    routes.change("files/upload", this::upload);
    routes.post("files/cancel", call -> Map.of("cancelled", races.cancel(call.text("upload"))));
  }

  private Reply read(Call call) {
    String path = call.path();
    long offset = call.quantity("offset", Units.COUNT, 0);
    long length = Units.COUNT.parse("length", call.text("length"), 0, PREVIEW_BYTES_MAX);
    return Reply.attachment(ClusterPaths.name(path), out -> copy(path, offset, length, out));
  }

  /** Returns a link for the browser's own download manager, which streams to disk. */
  private Map<String, String> download(Call call) throws IOException {
    String path = call.path();
    ClusterFiles.openToRead(client, path).close(); // The page can still show an error now.
    Reply file =
        Reply.attachment(ClusterPaths.name(path), out -> copy(path, 0, Long.MAX_VALUE, out));
    return Map.of("url", Tickets.PATH + "?ticket=" + tickets.issue(file));
  }

  /** Fails if the file is overwritten meanwhile, so that a copy never mixes two versions. */
  private void copy(String path, long start, long lengthMax, OutputStream out) throws IOException {
    WholeFiles.Opened opened = new WholeFiles(client).open(path, WholeFiles.OVERWRITES);
    try (SandFile file = opened.file()) {
      long length = Math.clamp(file.statWhenOpened().size() - start, 0, lengthMax);
      if (length == 0) {
        return;
      }
      long end = start + length;
      file.failReadsAfterOverwrite(WholeFiles.overwrites(opened.xattrs()));
      file.willRead(start, end);
      byte[] chunk = new byte[(int) Math.min(length, CHUNK_BYTES)];
      for (long offset = start; offset < end; ) {
        int wanted = (int) Math.min(chunk.length, end - offset);
        int count = file.read(ByteBuffer.wrap(chunk, 0, wanted), offset);
        if (count < 0) {
          throw new PosixException(Errno.ESTALE, path + " was truncated while it was read");
        }
        out.write(chunk, 0, count);
        offset += count;
      }
    }
  }

  /** Reads only headers, from an offset on, so a page costs the same anywhere in any shard. */
  private ShardPage listShard(Call call) throws IOException {
    long start = call.quantity("offset", Units.COUNT, 0);
    try (SandFile file = ClusterFiles.openToRead(client, call.path())) {
      TarReader.Source rest =
          (into, offset) -> {
            if (file.read(into, start + offset) < 0) {
              throw new PosixException(Errno.ESTALE, "the shard was truncated while it was read");
            }
          };
      TarReader reader = new TarReader(rest, Math.max(0, file.statWhenOpened().size() - start));
      List<ShardMember> members = new ArrayList<>();
      long next = 0;
      for (int i = 0; i < PAGE_MEMBERS; i++) {
        Optional<TarReader.Entry> found = reader.next();
        if (found.isEmpty()) {
          return new ShardPage(members, 0);
        }
        TarReader.Entry entry = found.get();
        long offset = start + entry.offset();
        if (entry.type() == TarReader.Type.FILE) {
          members.add(new ShardMember(entry.name(), offset, entry.size()));
        }
        next = offset + Math.ceilDiv(entry.size(), TAR_BLOCK_BYTES) * TAR_BLOCK_BYTES;
      }
      return new ShardPage(members, reader.next().isPresent() ? next : 0);
    }
  }

  /** Rejects a symbolic link: the page shows its target, but the link itself would be replaced. */
  static Optional<FileStat> replaced(SandstoreClient client, String path) throws IOException {
    Optional<FileStat> present = ClusterFiles.find(client, path, false);
    if (present.filter(FileStat::isSymlink).isPresent()) {
      throw new PosixException(
          Errno.EINVAL,
          "%s is a symbolic link to %s: replace that file, or delete the link first"
              .formatted(path, client.readlink(path)));
    }
    return present;
  }

  /** The file gets its name only when it is complete, so a broken upload changes nothing. */
  private void upload(Call call) throws IOException {
    String path = call.path();
    AtomicFile upload = new AtomicFile(client, path);
    if (!call.flag("replace")) {
      upload.exclusive();
    }
    upload.write(
        file -> {
          if (call.length() > CHUNK_BYTES) {
            file.truncate(call.length()); // A quota rejects the whole size, before any transfer.
          }
          byte[] chunk = new byte[CHUNK_BYTES];
          int count;
          while ((count = call.body().readNBytes(chunk, 0, chunk.length)) > 0) {
            file.write(ByteBuffer.wrap(chunk, 0, count));
          }
          file.fsync();
          if (!call.optional("upload").isEmpty() && !races.commit(call.text("upload"))) {
            throw new PosixException(Errno.EINTR, "the upload of " + path + " was cancelled");
          }
          if (call.flag("replace")) { // The old file may have appeared during the upload.
            upload.replacing(replaced(client, path).orElse(null));
          }
        });
  }
}
