package io.sandstore.programs;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.UUID;
import org.eclipse.jgit.internal.storage.dfs.DfsObjDatabase;
import org.eclipse.jgit.internal.storage.dfs.DfsOutputStream;
import org.eclipse.jgit.internal.storage.dfs.DfsPackDescription;
import org.eclipse.jgit.internal.storage.dfs.DfsReaderOptions;
import org.eclipse.jgit.internal.storage.dfs.DfsReftableDatabase;
import org.eclipse.jgit.internal.storage.dfs.DfsRepository;
import org.eclipse.jgit.internal.storage.dfs.DfsRepositoryBuilder;
import org.eclipse.jgit.internal.storage.dfs.DfsRepositoryDescription;
import org.eclipse.jgit.internal.storage.dfs.ReadableChannel;
import org.eclipse.jgit.internal.storage.pack.PackExt;
import org.eclipse.jgit.lib.RefDatabase;
import org.jspecify.annotations.Nullable;

/**
 * A repository of JGit whose packs and references are files of a directory. JGit's usual storage
 * wants {@code java.io.File}; this is what it has for others.
 */
final class PathRepository extends DfsRepository {

  private final Packs packs;
  private final DfsReftableDatabase references;

  private PathRepository(Builder builder, Path directory) {
    super(builder);
    this.packs = new Packs(this, directory);
    this.references = new DfsReftableDatabase(this) {};
  }

  static PathRepository open(Path directory) throws IOException {
    Files.createDirectories(directory);
    return new Builder(directory)
        .setRepositoryDescription(new DfsRepositoryDescription(directory.toUri().toString()))
        .build();
  }

  private static final class Builder extends DfsRepositoryBuilder<Builder, PathRepository> {
    private final Path directory;

    Builder(Path directory) {
      this.directory = directory;
    }

    @Override
    public PathRepository build() {
      return new PathRepository(this, directory);
    }
  }

  @Override
  public DfsObjDatabase getObjectDatabase() {
    return packs;
  }

  @Override
  public RefDatabase getRefDatabase() {
    return references;
  }

  private static final class Packs extends DfsObjDatabase {
    private static final String LIST = "packs";
    private final Path directory;

    Packs(DfsRepository repository, Path directory) {
      super(repository, new DfsReaderOptions());
      this.directory = directory;
    }

    @Override
    protected DfsPackDescription newPack(PackSource source) {
      return new DfsPackDescription(
          getRepository().getDescription(), "pack-" + UUID.randomUUID(), source);
    }

    /** The list is replaced as a whole, so that a reader sees the old packs or the new ones. */
    @Override
    protected synchronized void commitPackImpl(
        Collection<DfsPackDescription> added, @Nullable Collection<DfsPackDescription> gone)
        throws IOException {
      Collection<DfsPackDescription> replaced = gone == null ? List.of() : gone;
      List<DfsPackDescription> all = new ArrayList<>(listPacks());
      all.removeAll(replaced);
      all.addAll(added);
      Path next = directory.resolve(LIST + ".next");
      Files.write(next, all.stream().map(Packs::text).toList());
      Files.move(next, directory.resolve(LIST), StandardCopyOption.ATOMIC_MOVE);
      remove(replaced);
      clearCache();
    }

    @Override
    protected void rollbackPack(Collection<DfsPackDescription> packs) {
      try {
        remove(packs);
      } catch (IOException e) {
        // Nothing names them.
      }
    }

    private void remove(Collection<DfsPackDescription> packs) throws IOException {
      for (DfsPackDescription pack : packs) {
        for (PackExt extension : PackExt.values()) {
          Files.deleteIfExists(file(pack, extension));
        }
      }
    }

    private Path file(DfsPackDescription pack, PackExt extension) {
      return directory.resolve(pack.getFileName(extension));
    }

    private static String text(DfsPackDescription pack) {
      StringBuilder text =
          new StringBuilder(
              "%s %s %d %d %d %d %d"
                  .formatted(
                      pack.getPackName(),
                      pack.getPackSource(),
                      pack.getLastModified(),
                      pack.getObjectCount(),
                      pack.getMinUpdateIndex(),
                      pack.getMaxUpdateIndex(),
                      pack.getIndexVersion()));
      for (PackExt extension : PackExt.values()) {
        if (pack.hasFileExt(extension)) {
          text.append(
              " %s %d %d"
                  .formatted(
                      extension.name(), pack.getFileSize(extension), pack.getBlockSize(extension)));
        }
      }
      return text.toString();
    }

    private DfsPackDescription pack(String text) {
      String[] parts = text.split(" ");
      DfsPackDescription pack =
          new DfsPackDescription(
                  getRepository().getDescription(), parts[0], PackSource.valueOf(parts[1]))
              .setLastModified(Long.parseLong(parts[2]))
              .setObjectCount(Long.parseLong(parts[3]))
              .setMinUpdateIndex(Long.parseLong(parts[4]))
              .setMaxUpdateIndex(Long.parseLong(parts[5]))
              .setIndexVersion(Integer.parseInt(parts[6]));
      for (int i = 7; i < parts.length; i += 3) {
        PackExt extension = PackExt.valueOf(parts[i]);
        pack.addFileExt(extension);
        pack.setFileSize(extension, Long.parseLong(parts[i + 1]));
        pack.setBlockSize(extension, Integer.parseInt(parts[i + 2]));
      }
      return pack;
    }

    @Override
    protected List<DfsPackDescription> listPacks() throws IOException {
      Path list = directory.resolve(LIST);
      return Files.exists(list)
          ? Files.readAllLines(list).stream().map(this::pack).toList()
          : List.of();
    }

    @Override
    public long getApproximateObjectCount() {
      return -1; // not known
    }

    @Override
    protected ReadableChannel openFile(DfsPackDescription pack, PackExt extension)
        throws IOException {
      FileChannel channel = FileChannel.open(file(pack, extension), StandardOpenOption.READ);
      return new ReadableChannel() {
        @Override
        public int read(ByteBuffer into) throws IOException {
          return channel.read(into);
        }

        @Override
        public long position() throws IOException {
          return channel.position();
        }

        @Override
        public void position(long position) throws IOException {
          channel.position(position);
        }

        @Override
        public long size() throws IOException {
          return channel.size();
        }

        @Override
        public int blockSize() {
          return 0; // none is better than another
        }

        @Override
        public void setReadAheadBytes(int bytes) {}

        @Override
        public boolean isOpen() {
          return channel.isOpen();
        }

        @Override
        public void close() throws IOException {
          channel.close();
        }
      };
    }

    @Override
    protected DfsOutputStream writeFile(DfsPackDescription pack, PackExt extension)
        throws IOException {
      FileChannel channel =
          FileChannel.open(
              file(pack, extension),
              StandardOpenOption.CREATE_NEW,
              StandardOpenOption.READ,
              StandardOpenOption.WRITE);
      return new DfsOutputStream() {
        @Override
        public void write(byte[] bytes, int from, int count) throws IOException {
          ByteBuffer buffer = ByteBuffer.wrap(bytes, from, count);
          while (buffer.hasRemaining()) {
            channel.write(buffer);
          }
        }

        @Override
        public int read(long position, ByteBuffer into) throws IOException {
          return channel.read(into, position);
        }

        @Override
        public void flush() {}

        @Override
        public void close() throws IOException {
          channel.close();
        }
      };
    }
  }
}
