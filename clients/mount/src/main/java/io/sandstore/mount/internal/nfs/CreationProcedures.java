package io.sandstore.mount.internal.nfs;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.BatchWriter;
import io.sandstore.client.FileStat;
import io.sandstore.client.NewFile;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandDirectory;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.host.internal.Digests;
import io.sandstore.mount.internal.rpc.XdrReader;
import io.sandstore.mount.internal.rpc.XdrWriter;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.EnumSet;
import java.util.Optional;
import java.util.Set;

/** CREATE, MKDIR, SYMLINK and MKNOD. Thread-safe. */
final class CreationProcedures {

  private static final int GUARDED = 1;
  private static final int EXCLUSIVE = 2;

  // For calls without a mode. After an exclusive CREATE, the client sets the real one.
  private static final int FILE_MODE = 0600;
  private static final int DIRECTORY_MODE = 0700;

  private static final int NANOS_PER_SECOND = 1_000_000_000;

  private final Export export;
  private final Names names;
  private final Parents parents;
  private final Databases databases;
  private final Sidecars sidecars;
  private final FileContents contents;

  CreationProcedures(
      Export export,
      Names names,
      Parents parents,
      Databases databases,
      Sidecars sidecars,
      FileContents contents) {
    this.export = export;
    this.names = names;
    this.parents = parents;
    this.databases = databases;
    this.sidecars = sidecars;
    this.contents = contents;
  }

  void create(XdrReader in, XdrWriter out) throws IOException {
    Names.Entry entry = names.read(in);
    int how = in.choice(EXCLUSIVE + 1);
    if (how == EXCLUSIVE) {
      Instant mark = markOf(in.int64());
      Optional<Sidecar> sidecar = sidecars.create(entry, mark);
      if (sidecar.isPresent()) {
        reply(
            out,
            entry,
            sidecar.get(),
            requireMark(Optional.of(contents.stat(sidecar.get())), mark));
      } else {
        reply(out, entry, databases.changeName(entry, () -> createExclusively(entry, mark)));
      }
      return;
    }
    NewAttributes values = export.readAttributes(in);
    if (how == GUARDED && sidecars.find(entry).isPresent()) {
      throw new NfsException(Status.EXIST, "the name exists");
    }
    Optional<Sidecar> sidecar = sidecars.create(entry, export.now());
    if (sidecar.isPresent()) {
      reply(out, entry, sidecar.get(), contents.setAttributes(sidecar.get(), values.onlySize()));
    } else {
      reply(
          out, entry, databases.changeName(entry, () -> createFile(entry, values, how == GUARDED)));
    }
  }

  void makeDirectory(XdrReader in, XdrWriter out) throws IOException {
    Names.Entry entry = names.read(in);
    NewAttributes values = export.readAttributes(in);
    FileStat directory = directoryOf(entry).mkdir(entry.name(), values.modeOr(DIRECTORY_MODE));
    parents.seen(entry, directory);
    reply(out, entry, complete(directory, values));
  }

  void makeSymlink(XdrReader in, XdrWriter out) throws IOException {
    Names.Entry entry = names.read(in);
    NewAttributes values = export.readAttributes(in);
    FileStat link = directoryOf(entry).symlink(Names.readLinkTarget(in), entry.name());
    reply(out, entry, complete(link, values));
  }

  void makeNode(XdrReader in, XdrWriter out) throws IOException {
    Names.Entry entry = names.read(in);
    int number = in.choice(Attributes.TYPES.size() + 1);
    FileStat.Type type = number == 0 ? FileStat.Type.FILE : Attributes.TYPES.get(number - 1);
    boolean isDevice = type == FileStat.Type.BLOCK_DEVICE || type == FileStat.Type.CHARACTER_DEVICE;
    if (!isDevice && type != FileStat.Type.FIFO && type != FileStat.Type.SOCKET) {
      throw new NfsException(Status.BADTYPE, "MKNOD cannot create a " + type);
    }
    NewAttributes values = export.readAttributes(in);
    long device = isDevice ? Attributes.device(in.uint32(), in.uint32()) : 0;
    FileStat node =
        directoryOf(entry).makeNode(entry.name(), type, values.modeOr(FILE_MODE), device);
    reply(out, entry, complete(node, values));
  }

  private FileStat createFile(Names.Entry entry, NewAttributes values, boolean guarded)
      throws IOException {
    FileStat created;
    try {
      created = openNew(entry, values.modeOr(FILE_MODE));
    } catch (PosixException e) {
      if (guarded || e.errno() != Errno.EEXIST) {
        throw e;
      }
      FileStat existing = names.find(entry).filter(FileStat::isFile).orElseThrow(() -> e);
      if (values.size().isPresent()) { // The client has not checked this, as it does for SETATTR.
        export.caller().inode(existing.inode()).access(SandstoreClient.WRITE);
      }
      return databases.setAttributes(existing.inode(), values.onlySize());
    }
    return complete(created, values);
  }

  private FileStat openNew(Names.Entry entry, int mode) throws IOException {
    Set<OpenFlag> flags = EnumSet.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT, OpenFlag.O_EXCL);
    SandFile file = directoryOf(entry).open(entry.name(), flags, mode);
    export.table().adopt(file);
    return file.statWhenOpened();
  }

  /**
   * Maps the client's verifier to the new file's mtime, so that even a restarted server recognizes
   * a retransmission. The client sets the real times next.
   */
  private static Instant markOf(long verifier) {
    long hash = ByteBuffer.wrap(Digests.sha256(Long.toString(verifier))).getLong();
    return Instant.ofEpochSecond(hash >>> 33, Math.floorMod(hash, NANOS_PER_SECOND));
  }

  private static FileStat requireMark(Optional<FileStat> found, Instant mark) throws NfsException {
    return found
        .filter(file -> file.isFile() && file.mtime().equals(mark))
        .orElseThrow(() -> new NfsException(Status.EXIST, "the name exists"));
  }

  private FileStat createExclusively(Names.Entry entry, Instant mark) throws IOException {
    try {
      return createWithMtime(entry, mark);
    } catch (PosixException e) {
      if (e.errno() != Errno.EEXIST && e.errno() != Errno.EISDIR) {
        throw e;
      }
      return requireMark(names.find(entry), mark);
    }
  }

  private FileStat createWithMtime(Names.Entry entry, Instant mtime) throws IOException {
    // Two steps, which write-back completes locally.
    if (export.writesBack()) {
      long inode = openNew(entry, FILE_MODE).inode();
      return export.caller().inode(inode).setattr(AttributeChange.NONE.withMtime(mtime));
    }
    NewFile file = NewFile.in(directoryOf(entry), entry.name(), new byte[0]);
    BatchWriter batch = new BatchWriter(export.caller());
    batch.add(file.withMode(FILE_MODE).withMtime(mtime).exclusive());
    try {
      return batch.commit().getFirst();
    } catch (BatchWriter.RejectedException e) {
      throw e.reason();
    }
  }

  private FileStat complete(FileStat created, NewAttributes values) throws IOException {
    NewAttributes rest = values.afterCreation();
    return rest.isEmpty() ? created : export.setAttributes(created.inode(), rest);
  }

  private void reply(XdrWriter out, Names.Entry entry, FileStat file) throws IOException {
    sidecars.created(entry, file);
    databases.seen(entry, file);
    reply(out, entry, new FileId.Ordinary(file.inode()), file);
  }

  private void reply(XdrWriter out, Names.Entry entry, FileId id, FileStat file) {
    export.writeHandle(out.bool(true), id);
    export.writeAttributes(out, file);
    export.writeChange(out, entry.directory());
  }

  private SandDirectory directoryOf(Names.Entry entry) {
    return export.caller().directory(entry.directory());
  }
}
