package io.sandstore.mount.internal.nfs;

import io.sandstore.client.SandFile;
import io.sandstore.mount.internal.rpc.RpcCall;
import io.sandstore.mount.internal.rpc.RpcReplies;
import io.sandstore.mount.internal.rpc.XdrReader;
import io.sandstore.mount.internal.rpc.XdrWriter;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;

/** Dispatches the NFS calls for one cluster. Thread-safe. */
final class Procedures {

  private final Export export;
  private final Databases databases;
  private final AttributeProcedures attributes;
  private final EntryProcedures entries;
  private final CreationProcedures creations;
  private final ListingProcedures listings;
  private final DataProcedures data;

  Procedures(Export export, NfsOptions options) {
    Names names = new Names(export, options.macOs());
    Parents parents = new Parents(export, names);
    SidecarStore store = new SidecarStore(export);
    Sidecars sidecars = new Sidecars(export, names, store, options.macOs());
    databases = new Databases(export, names);
    FileContents contents = new FileContents(export, databases, sidecars, store);
    this.export = export;
    attributes = new AttributeProcedures(export, contents, options.readOnly());
    entries = new EntryProcedures(export, names, parents, databases, sidecars, contents);
    creations = new CreationProcedures(export, names, parents, databases, sidecars, contents);
    listings = new ListingProcedures(export, parents, databases);
    data = new DataProcedures(export, contents);
  }

  /** Runs a call, and returns the reply if it succeeds. */
  ByteBuffer run(Procedure procedure, RpcCall call) throws IOException {
    XdrReader in = call.arguments();
    XdrWriter out = RpcReplies.success(call.xid()).int32(Status.OK.code);
    switch (procedure) {
      case NULL -> throw new IllegalArgumentException("NULL needs no cluster");
      case GETATTR -> attributes.get(in, out);
      case SETATTR -> attributes.set(in, out);
      case LOOKUP -> entries.lookup(in, out);
      case ACCESS -> attributes.access(in, out);
      case READLINK -> attributes.readLink(in, out);
      case READ -> data.read(in, out);
      case WRITE -> data.write(in, out);
      case CREATE -> creations.create(in, out);
      case MKDIR -> creations.makeDirectory(in, out);
      case SYMLINK -> creations.makeSymlink(in, out);
      case MKNOD -> creations.makeNode(in, out);
      case REMOVE -> entries.remove(in, out);
      case RMDIR -> entries.removeDirectory(in, out);
      case RENAME -> entries.rename(in, out);
      case LINK -> entries.link(in, out);
      case READDIR -> listings.list(in, out, false);
      case READDIRPLUS -> listings.list(in, out, true);
      case FSSTAT -> attributes.fileSystemStats(in, out);
      case FSINFO -> attributes.fileSystemInfo(in, out);
      case PATHCONF -> attributes.pathLimits(in, out);
      case COMMIT -> data.commit(in, out);
    }
    if (procedure.writes() && procedure != Procedure.COMMIT) {
      export.persist();
    }
    return out.toBuffer();
  }

  /** Takes over the files that a killed server had open. */
  void inherit(List<SandFile> files) {
    files.forEach(databases::inherit);
  }

  /** Closes the idle files. */
  void sweep() {
    export.table().sweep();
    databases.sweep();
  }

  /** Closes the files in use, and commits the journal. */
  void close() {
    databases.closeAll();
    export.close();
  }
}
