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
  private final Databases databases;
  private final Sidecars sidecars;
  private final FileContents contents;

  EntryProcedures(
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

  void lookup(XdrReader in, XdrWriter out) throws IOException {
    Names.Entry entry = names.read(in);
    Optional<Sidecar> sidecar = sidecars.find(entry);
    FileStat file =
        switch (entry.name()) {
          case "." -> searchable(entry.directory());
          case ".." -> export.stat(parents.of(searchable(entry.directory()).inode()));
          default -> sidecar.isPresent() ? contents.stat(sidecar.get()) : child(entry);
        };
    export.writeHandle(
        out, sidecar.isPresent() ? sidecar.get() : new FileId.Ordinary(file.inode()));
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
    databases.seen(entry, file);
    return file;
  }

  void remove(XdrReader in, XdrWriter out) throws IOException {
    Names.Entry entry = names.read(in);
    if (!sidecars.remove(entry)) {
      databases.changeName(
          entry,
          () -> {
            directoryOf(entry).unlink(entry.name());
            return entry;
          });
      sidecars.removeShadowed(entry);
    }
    export.writeChange(out, entry.directory());
  }

  void removeDirectory(XdrReader in, XdrWriter out) throws IOException {
    Names.Entry entry = names.read(in);
    directoryOf(entry).rmdir(entry.name());
    export.writeChange(out, entry.directory());
  }

  void rename(XdrReader in, XdrWriter out) throws IOException {
    Names.Entry from = names.read(in);
    Names.Entry to = names.read(in);
    if (sidecars.beforeRename(from, to)) {
      Optional<FileStat> moved = names.find(from);
      directoryOf(from).rename(from.name(), directoryOf(to), to.name(), false);
      moved.ifPresent(file -> parents.seen(to, file));
      sidecars.afterRename(from, to);
    }
    export.writeChange(out, from.directory());
    export.writeChange(out, to.directory());
  }

  void link(XdrReader in, XdrWriter out) throws IOException {
    long inode = export.readHandle(in);
    Names.Entry entry = names.read(in);
    FileStat linked = export.caller().inode(inode).link(directoryOf(entry), entry.name());
    export.writeAttributes(out, linked);
    export.writeChange(out, entry.directory());
  }

  private SandDirectory directoryOf(Names.Entry entry) {
    return export.caller().directory(entry.directory());
  }
}
