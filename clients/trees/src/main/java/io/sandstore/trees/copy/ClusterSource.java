package io.sandstore.trees.copy;

import io.sandstore.client.FileStat;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.WholeFiles;
import io.sandstore.client.internal.tree.Outages;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.wire.Change;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.EnumSet;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Reads files of a cluster, and waits out its outages.
 *
 * @param layoutBytes the size up to which listings include the extents of a file
 */
record ClusterSource(SandstoreClient client, Outages outages, int layoutBytes)
    implements CopySource {

  @Override
  public Optional<FileStat> find(String path, boolean followLink) throws IOException {
    return outages.get(
        () ->
            Attempts.get(() -> followLink ? client.stat(path) : client.lstat(path), Errno.ENOENT));
  }

  @Override
  public Entries list(String path, FileStat top, Scan scan) {
    return new ClusterEntries(client, outages, path, top, scan, layoutBytes);
  }

  @Override
  public OpenFile open(String path) throws IOException {
    WholeFiles files = new WholeFiles(client);
    SandFile file = outages.get(() -> client.open(path, EnumSet.of(OpenFlag.O_RDONLY), 0));
    return new OpenFile(file, files, new AtomicLong(-1), outages);
  }

  @Override
  public List<Optional<byte[]>> read(List<SmallFile> files) throws IOException {
    return outages.get(() -> SmallReads.read(client, files));
  }

  /**
   * @param overwrites the count before the first read, or -1
   */
  record OpenFile(SandFile file, WholeFiles files, AtomicLong overwrites, Outages outages)
      implements Reader {
    @Override
    public int read(ByteBuffer into, long offset) throws IOException {
      if (overwrites.get() < 0) {
        overwrites.set(WholeFiles.overwrites(describe().xattrs()));
      }
      int start = into.position();
      return outages.get(() -> file.read(into.position(start), offset));
    }

    @Override
    public long nextData(long offset) throws IOException {
      Optional<Long> data =
          outages.get(() -> Attempts.get(() -> file.seekData(offset), Errno.ENXIO));
      return data.isPresent() ? data.get() : Math.max(offset, outages.get(file::stat).size());
    }

    @Override
    public FileStat version() {
      return file.statWhenOpened();
    }

    @Override
    public Change change() throws IOException {
      WholeFiles.Described now = describe();
      boolean intact =
          WholeFiles.overwrites(now.xattrs()) == overwrites.get()
              && (now.stat().size() > version().size()
                  || now.stat().mtime().equals(version().mtime()));
      return intact ? Change.NONE : Change.OVERWRITTEN;
    }

    private WholeFiles.Described describe() throws IOException {
      return outages.get(() -> files.describe(file, WholeFiles.OVERWRITES));
    }

    @Override
    public void close() throws IOException {
      file.close();
    }
  }
}
