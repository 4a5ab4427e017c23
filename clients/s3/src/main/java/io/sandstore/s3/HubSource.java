package io.sandstore.s3;

import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.tree.AtomicFile;
import io.sandstore.host.internal.Digests;
import io.sandstore.host.internal.IoTask;
import io.sandstore.rpc.PosixException;
import io.sandstore.s3.internal.hub.HubClient;
import io.sandstore.s3.internal.hub.HubListing;
import io.sandstore.s3.internal.hub.HubRoute;
import io.sandstore.s3.internal.protocol.Uris;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.trees.ClusterFiles;
import io.sandstore.trees.model.FileSource;
import io.sandstore.trees.model.HashedFile;
import io.sandstore.trees.model.TargetTree;
import io.sandstore.trees.model.Transfer;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.net.URI;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;

/**
 * The files of one commit on a hub. A file gets its name only after its hash is verified, and an
 * interrupted download continues where it stopped.
 */
public final class HubSource implements FileSource {

  /** Files up to this size are downloaded into memory, and larger ones in such pieces. */
  private static final int CHUNK_BYTES = 256 << 10;

  private static final int DOCUMENT_BYTES_MAX = 32 << 20;
  private static final int PAGES_MAX = 10_000;
  private static final int ATTEMPTS = 2;
  private static final Duration PATIENCE = Duration.ofMinutes(5);

  @SuppressWarnings("ArrayRecordComponent") // never compared
  private record Document(URI url, byte[] bytes, String link) {}

  private final HubOrigin origin;
  private final HubClient hub;
  private final Transfer transfer;
  private final Transfer.Retries retries;
  private final String commit;
  private final List<HashedFile> all;
  private final List<HashedFile> selected;

  /**
   * Resolves the revision, and lists its files.
   *
   * @param timeout for connecting to the hub, and for each read
   * @param wanted selects files by their paths
   */
  public HubSource(
      HubOrigin origin,
      Map<String, String> environment,
      Duration timeout,
      Predicate<String> wanted,
      Transfer transfer)
      throws IOException {
    this.origin = origin;
    this.hub = HubOrigin.client(environment, timeout, transfer.listener()::notice);
    this.transfer = transfer;
    URI revision = api("revision/" + Uris.encode(origin.revision(), false) + "?expand=sha");
    IoTask probe = () -> hub.get(revision, 0).close();
    this.retries =
        transfer.retries("the hub", probe, HubClient.UnavailableException.class, PATIENCE);
    this.commit = HubListing.commit(fetch(revision).bytes);
    this.all = list();
    this.selected = all.stream().filter(file -> wanted.test(file.path())).toList();
    HashedFile.requireTree(selected.stream().map(HashedFile::path).toList());
  }

  public String commit() {
    return commit;
  }

  /** Returns true if no file of the commit is left out. */
  public boolean isComplete() {
    return selected.size() == all.size();
  }

  @Override
  public List<HashedFile> files() {
    return selected;
  }

  private URI api(String route) {
    return hub.url("api/" + origin.name().kind().plural + "/" + origin.name().id() + "/" + route);
  }

  private Document fetch(URI url) throws IOException {
    return retries.get(
        () -> {
          try (HubClient.Reply reply = hub.get(url, 0)) {
            byte[] bytes = reply.readAll(DOCUMENT_BYTES_MAX);
            return new Document(reply.url(), bytes, reply.header("Link"));
          }
        });
  }

  private List<HashedFile> list() throws IOException {
    List<HashedFile> files = new ArrayList<>();
    URI url = api("tree/" + commit + "?recursive=true");
    for (int pages = 0; pages < PAGES_MAX; pages++) {
      Document page = fetch(url);
      files.addAll(HubListing.files(page.bytes));
      HashedFile.requireCount(files.size());
      Optional<String> next = HubListing.next(page.link);
      if (next.isEmpty()) {
        return files;
      }
      url = HubClient.follow(page.url, next.get());
    }
    throw new PosixException(Errno.E2BIG, "the hub's listing has over " + PAGES_MAX + " pages");
  }

  @Override
  public void copy(List<HashedFile> files, TargetTree target, int mode)
      throws IOException, InterruptedException {
    transfer.begin("import", files);
    transfer.forEach(
        files,
        file -> {
          Download download = new Download(file, target, mode);
          transfer.onFile(file.path(), download::run);
          transfer.listener().file();
        });
  }

  private final class Download {
    private final SandstoreClient client = transfer.client();
    private final HashedFile file;
    private final TargetTree target;
    private final int mode;
    private final URI url;
    private final String path;
    private final String partial;
    private long reported;

    Download(HashedFile file, TargetTree target, int mode) {
      this.file = file;
      this.target = target;
      this.mode = mode;
      this.url = hub.url(HubRoute.download(origin.name(), commit, file.path()));
      this.path = ClusterPaths.join(target.top(), file.path());
      String id = HexFormat.of().formatHex(Digests.sha256(file.hash() + file.path()), 0, 16);
      this.partial = ClusterPaths.prefix(path) + HashedFile.PARTIAL + "hub-" + id;
    }

    /** The second attempt starts at the first byte, so it also replaces a bad partial file. */
    void run() throws IOException {
      for (int i = 0; i < ATTEMPTS; i++) {
        if (attempt()) {
          return;
        }
      }
      throw new PosixException(
          Errno.EIO, "%s does not match the hub's hash %s".formatted(file.path(), file.hash()));
    }

    private boolean attempt() throws IOException {
      return file.size() <= CHUNK_BYTES ? throughMemory() : throughPartialFile();
    }

    private boolean throughMemory() throws IOException {
      byte[] bytes =
          retries.get(
              () -> {
                try (HubClient.Reply reply = hub.get(url, 0)) {
                  return reply.read((int) file.size());
                }
              });
      if (!file.matches(bytes)) {
        return false;
      }
      named().xattrs(file.xattrs()).write(bytes);
      report(file.size());
      return true;
    }

    private boolean throughPartialFile() throws IOException {
      try (SandFile out =
          client.open(partial, EnumSet.of(OpenFlag.O_RDWR, OpenFlag.O_CREAT), mode)) {
        out.seek(out.stat().size());
        while (out.position() < file.size()) {
          retries.get(() -> append(out));
        }
        out.fsync();
        if (target.verify(partial, file)) {
          report(file.size());
          named().renameFrom(partial, out);
          return true;
        }
      }
      ClusterFiles.unlinkIfExists(client, partial);
      return false;
    }

    /** Like any import, it keeps the permissions of a file that it replaces. */
    private AtomicFile named() throws IOException {
      return new AtomicFile(client, path)
          .mode(mode)
          .replacing(ClusterFiles.find(client, path, false).orElse(null));
    }

    /** Returns the new size. A broken connection counts as a failure only if nothing arrived. */
    private long append(SandFile out) throws IOException {
      long start = out.position();
      try (HubClient.Reply reply = hub.get(url, start)) {
        reply.skipTo(start);
        while (out.position() < file.size()) {
          int count = (int) Math.min(CHUNK_BYTES, file.size() - out.position());
          out.write(ByteBuffer.wrap(reply.read(count)));
          report(out.position());
        }
      } catch (HubClient.UnavailableException e) {
        if (out.position() == start) {
          throw e;
        }
      }
      return out.position();
    }

    private void report(long reached) {
      transfer.listener().bytes(Math.max(0, reached - reported));
      reported = Math.max(reported, reached);
    }
  }
}
