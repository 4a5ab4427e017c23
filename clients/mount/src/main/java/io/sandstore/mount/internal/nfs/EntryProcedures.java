package io.sandstore.mount.internal.nfs;

import io.sandstore.client.FileStat;
import io.sandstore.client.SandDirectory;
import io.sandstore.client.SandstoreClient;
import io.sandstore.mount.internal.rpc.XdrReader;
import io.sandstore.mount.internal.rpc.XdrWriter;
import java.io.IOException;
import java.util.Optional;

/** The procedures that look up, remove, rename or link directory entries. Thread-safe. */
final class EntryProcedures {

  private final Export export;
  private final Names names;
  private final Parents parents;

  EntryProcedures(Export export, Names names, Parents parents) {
    this.export = export;
    this.names = names;
    this.parents = parents;
  }

  void lookup(XdrReader in, XdrWriter out) throws IOException {
    Names.Entry entry = names.read(in);
    FileStat file =
        switch (entry.name()) {
          case "." -> searchable(entry.directory());
          case ".." -> export.stat(parents.of(searchable(entry.directory()).inode()));
          default -> child(entry);
        };
    export.writeHandle(out, file.inode());
    export.writeAttributes(out, file);
    export.writeCachedAttributes(out, entry.directory());
  }

  private FileStat searchable(long directory) throws IOException {
    if (!export.stat(directory).isDirectory()) {
      throw new NfsException(Status.NOTDIR, "inode " + directory + " is not a directory");
    }
    return export.caller().inode(directory).access(SandstoreClient.EXECUTE);
  }

  private FileStat child(Names.Entry entry) throws IOException {
    FileStat file = export.inodes().lookup(export.caller(), entry.directory(), entry.name()).stat();
    parents.seen(entry, file);
    return export.isBeingWritten(file.inode()) ? export.stat(file.inode()) : file;
  }

  void remove(XdrReader in, XdrWriter out) throws IOException {
    Names.Entry entry = names.read(in);
    directoryOf(entry).unlink(entry.name());
    export.writeChange(out, entry.directory());
  }

  void removeDirectory(XdrReader in, XdrWriter out) throws IOException {
    Names.Entry entry = names.read(in);
    directoryOf(entry).rmdir(entry.name());
    export.writeChange(out, entry.directory());
  }

  /** Flushes the file first, so that its new name never lacks its data. */
  void rename(XdrReader in, XdrWriter out) throws IOException {
    Names.Entry from = names.read(in);
    Names.Entry to = names.read(in);
    Optional<FileStat> moved = names.find(from);
    moved.ifPresent(file -> export.flush(file.inode()));
    directoryOf(from).rename(from.name(), directoryOf(to), to.name(), false);
    moved.ifPresent(file -> parents.seen(to, file));
    export.writeChange(out, from.directory());
    export.writeChange(out, to.directory());
  }

  void link(XdrReader in, XdrWriter out) throws IOException {
    long inode = export.readHandle(in);
    Names.Entry entry = names.read(in);
    export.flush(inode);
    FileStat linked = export.caller().inode(inode).link(directoryOf(entry), entry.name());
    export.writeAttributes(out, linked);
    export.writeChange(out, entry.directory());
  }

  private SandDirectory directoryOf(Names.Entry entry) {
    return export.caller().directory(entry.directory());
  }
}
