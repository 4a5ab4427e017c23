package io.sandstore.client;

import io.sandstore.client.internal.cache.CacheView;
import io.sandstore.client.internal.cache.CachedInode;
import io.sandstore.client.internal.cache.LeasePolicy;
import io.sandstore.client.internal.io.AsOpened;
import io.sandstore.client.internal.metadata.MetadataClient;
import io.sandstore.client.internal.transport.FromWire;
import io.sandstore.client.internal.writeback.WriteBackCache;
import io.sandstore.host.Frame;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Command;
import io.sandstore.wire.Create;
import io.sandstore.wire.CreateUnnamed;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Location;
import io.sandstore.wire.Lookup;
import java.io.IOException;
import java.util.EnumSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;

/**
 * Implements open(2): validates the flags, finds or creates the file with one request and adds it
 * to the open-file table. Each method acts for the identity of the {@link MetadataClient} that it
 * is given. Thread-safe.
 */
record FileOpener(LeasePolicy policy, Semaphore readAheadPermits, OpenFileTable openFiles) {

  SandFile open(MetadataClient metadata, Location location, Set<OpenFlag> flags, int mode)
      throws IOException {
    String name = location.getPath();
    checkFlags(name, flags);
    boolean readsOnly = flags.contains(OpenFlag.O_RDONLY) && !flags.contains(OpenFlag.O_CREAT);
    if (flags.contains(OpenFlag.O_AS_OPENED) || (readsOnly && policy.leasesFile(false))) {
      boolean lease = !flags.contains(OpenFlag.O_AS_OPENED);
      return openWithContents(metadata, location, flags, lease, List.of(), _ -> {});
    }
    WriteBackCache writeBack = flags.contains(OpenFlag.O_CREAT) ? metadata.writeBack() : null;
    long losses = writeBack == null ? 0 : writeBack.journal().losses();
    SandFile file =
        openFiles.open(
            metadata,
            name,
            flags,
            () -> checkType(name, flags, lookupOrCreate(metadata, location, flags, mode)));
    if (writeBack != null && !writeBack.defersAll()) {
      file.writer.watchLossesAfter(losses);
    }
    return file;
  }

  SandFile open(MetadataClient metadata, long inode, Set<OpenFlag> flags) throws IOException {
    String name = "inode " + inode;
    checkFlags(name, flags);
    if (flags.contains(OpenFlag.O_CREAT) || flags.contains(OpenFlag.O_NOFOLLOW)) {
      throw invalidFlags(name, flags, "O_CREAT and O_NOFOLLOW require a path");
    }
    WriteBackCache writeBack = flags.contains(OpenFlag.O_TRUNC) ? metadata.writeBack() : null;
    long losses = writeBack == null ? 0 : writeBack.journal().losses();
    SandFile file =
        openFiles.open(
            metadata,
            name,
            flags,
            () -> {
              FileStat stat =
                  metadata.lookup(Lookup.newBuilder().setInode(inode).setMask(accessMask(flags)));
              if (flags.contains(OpenFlag.O_TRUNC)) {
                stat = metadata.truncateOnOpen(inode);
              }
              return checkType(name, flags, stat);
            });
    if (writeBack != null) {
      file.writer.watchLossesAfter(losses);
    }
    return file;
  }

  SandFile openAsOwner(MetadataClient metadata, long inode, int uid, Set<OpenFlag> flags)
      throws IOException {
    String name = "inode " + inode;
    checkFlags(name, flags);
    if (flags.size() > 1) {
      throw invalidFlags(name, flags, "give only the access mode");
    }
    return openFiles.open(
        metadata,
        name,
        flags,
        () -> {
          FileStat stat = metadata.lookup(Lookup.newBuilder().setInode(inode));
          if (stat.uid() != uid) {
            throw new PosixException(Errno.EACCES, "cannot open " + name + ": permission denied");
          }
          return checkType(name, flags, stat);
        });
  }

  SandFile createUnnamed(MetadataClient metadata, Location directory, int mode) throws IOException {
    CreateUnnamed.Builder op =
        CreateUnnamed.newBuilder().setDirectory(directory).setMode(metadata.applyUmask(mode));
    SandFile file =
        openFiles.open(
            metadata,
            "an unnamed file",
            EnumSet.of(OpenFlag.O_RDWR),
            () -> metadata.create(Command.newBuilder().setCreateUnnamed(op)));
    file.writer.setNameless(true);
    return file;
  }

  /**
   * Opens a file for reading. The contents of a small file arrive in the same response.
   *
   * @param lease if true, those contents are valid only under a lease; if false, they are valid
   *     until the file is closed
   * @param xattrNames the extended attributes to fetch as well
   * @param onFound receives the response, with those of them that the file has
   */
  SandFile openWithContents(
      MetadataClient metadata,
      Location location,
      Set<OpenFlag> flags,
      boolean lease,
      List<String> xattrNames,
      Consumer<Answer> onFound)
      throws IOException {
    AtomicReference<AsOpened> contents = new AtomicReference<>();
    AtomicLong version = new AtomicLong();
    boolean noFollow = flags.contains(OpenFlag.O_NOFOLLOW);
    String name = location.getPath();
    try {
      SandFile file =
          openFiles.open(
              metadata,
              name,
              flags,
              () -> {
                Frame response = metadata.lookupWithContents(location, noFollow, xattrNames, lease);
                Answer found = response.header().getAnswer();
                onFound.accept(found);
                if (hasAllContents(response)) {
                  version.set(lease ? CachedInode.versionOf(found) : 0);
                  contents.set(AsOpened.of(response, readAheadPermits));
                } else {
                  response.close();
                }
                return checkType(name, flags, FromWire.stat(found.getAttributes()));
              });
      file.reader.useContents(contents.get(), version.get());
      return file;
    } catch (IOException e) {
      Optional.ofNullable(contents.get()).ifPresent(AsOpened::close);
      throw e;
    }
  }

  /** Reads a whole file. A small file takes one request and no handle. */
  byte[] readAll(MetadataClient metadata, Location location) throws IOException {
    Set<OpenFlag> flags = EnumSet.of(OpenFlag.O_RDONLY);
    try (Frame response = metadata.lookupWithContents(location, false, List.of(), false)) {
      checkType(
          location.getPath(), flags, FromWire.stat(response.header().getAnswer().getAttributes()));
      if (hasAllContents(response)) {
        byte[] bytes = new byte[response.payload().remaining()];
        response.payload().get(bytes);
        return bytes;
      }
    }
    try (SandFile file = open(metadata, location, flags, 0)) {
      return file.readAll();
    }
  }

  private static boolean hasAllContents(Frame response) {
    Answer answer = response.header().getAnswer();
    return answer.getWhole() && response.payload().remaining() == answer.getAttributes().getSize();
  }

  private static FileStat lookupOrCreate(
      MetadataClient metadata, Location location, Set<OpenFlag> flags, int mode)
      throws IOException {
    boolean create = flags.contains(OpenFlag.O_CREAT);
    boolean noFollow = flags.contains(OpenFlag.O_NOFOLLOW);
    if (create || flags.contains(OpenFlag.O_TRUNC)) {
      Create.Builder op =
          Create.newBuilder()
              .setLocation(location)
              .setMode(metadata.applyUmask(mode))
              .setMask(accessMask(flags))
              .setExclusive(create && flags.contains(OpenFlag.O_EXCL))
              .setTruncate(flags.contains(OpenFlag.O_TRUNC))
              .setNoCreate(!create)
              .setNoFollow(noFollow);
      return metadata.create(Command.newBuilder().setCreate(op));
    }
    return metadata.lookup(
        Lookup.newBuilder().setLocation(location).setNoFollow(noFollow).setMask(accessMask(flags)));
  }

  /** Returns the permissions that the caller needs for these flags. */
  private static int accessMask(Set<OpenFlag> flags) {
    if (flags.contains(OpenFlag.O_RDONLY)) {
      return CacheView.READ;
    }
    return flags.contains(OpenFlag.O_WRONLY) ? CacheView.WRITE : CacheView.READ | CacheView.WRITE;
  }

  private static void checkFlags(String name, Set<OpenFlag> flags) throws PosixException {
    long accessModes = flags.stream().filter(f -> f.compareTo(OpenFlag.O_RDWR) <= 0).count();
    if (accessModes != 1) {
      throw invalidFlags(name, flags, "use exactly one of O_RDONLY, O_WRONLY and O_RDWR");
    }
    if (flags.contains(OpenFlag.O_RDONLY) && flags.contains(OpenFlag.O_TRUNC)) {
      throw invalidFlags(name, flags, "O_TRUNC requires O_WRONLY or O_RDWR");
    }
    if (flags.contains(OpenFlag.O_AS_OPENED)
        && (!flags.contains(OpenFlag.O_RDONLY) || flags.contains(OpenFlag.O_CREAT))) {
      throw invalidFlags(name, flags, "O_AS_OPENED requires O_RDONLY without O_CREAT");
    }
    if (flags.contains(OpenFlag.O_DIRECTORY) && flags.contains(OpenFlag.O_CREAT)) {
      throw invalidFlags(name, flags, "O_CREAT cannot create a directory; use mkdir");
    }
  }

  private static PosixException invalidFlags(String name, Set<OpenFlag> flags, String rule) {
    return new PosixException(
        Errno.EINVAL, "cannot open " + name + " with flags " + new TreeSet<>(flags) + ": " + rule);
  }

  /** Returns {@code stat} if a file of its type can be opened with these flags. */
  private static FileStat checkType(String name, Set<OpenFlag> flags, FileStat stat)
      throws PosixException {
    boolean directory = flags.contains(OpenFlag.O_DIRECTORY);
    if (stat.isSymlink() && !directory) {
      throw new PosixException(Errno.ELOOP, "cannot open file: " + name + " is a symbolic link");
    }
    if (directory) {
      MetadataClient.requireDirectory(name, stat);
    }
    if (stat.isDirectory() && !(directory && flags.contains(OpenFlag.O_RDONLY))) {
      throw new PosixException(Errno.EISDIR, "cannot open file: " + name + " is a directory");
    }
    if (!stat.isDirectory() && !stat.isFile()) {
      throw new PosixException(
          Errno.ENXIO,
          "cannot open file: "
              + name
              + " is a "
              + stat.type()
              + ", not a regular file or directory");
    }
    return stat;
  }
}
