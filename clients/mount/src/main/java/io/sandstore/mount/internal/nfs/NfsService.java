package io.sandstore.mount.internal.nfs;

import io.sandstore.client.InodeCache;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.WriteBack;
import io.sandstore.host.Host;
import io.sandstore.mount.internal.activity.CallMeter;
import io.sandstore.mount.internal.rpc.ReplyCache;
import io.sandstore.mount.internal.rpc.RpcCall;
import io.sandstore.mount.internal.rpc.RpcReplies;
import io.sandstore.mount.internal.rpc.RpcService;
import io.sandstore.mount.internal.rpc.XdrException;
import io.sandstore.mount.internal.rpc.XdrReader;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/**
 * The NFS and MOUNT programs, without a transport. Thread-safe.
 *
 * <p>Any local user can connect and claim any uid, so a call needs a signed file handle. The first
 * handle goes to the first caller who names the export path. Until {@link #confirmMount} states
 * that this was the kernel, it gives access to no file. Afterwards the kernel shows that handle to
 * every local user, so a call must also arrive on the {@linkplain Peer#admit admitted} connection.
 */
public final class NfsService implements RpcService, Closeable {

  /** The most bytes of one READ or WRITE. */
  public static final int IO_BYTES_MAX = 1 << 20;

  public static final int RECORD_BYTES_MAX = IO_BYTES_MAX + 4096;

  private static final int PROGRAM = 100003;
  private static final int VERSION = 3;

  /** The position of the status in the reply to an accepted call. */
  private static final int STATUS_AT = RpcReplies.success(0).size();

  private final NfsOptions options;
  private final FileHandles handles;
  private final MountProgram mountProgram;
  private final Backend backend;
  private final ReplyCache replies = new ReplyCache(NfsService::isFinal);
  private final ReadOrder reads = new ReadOrder();

  /** Completes with false if the service is closed first. */
  private final CompletableFuture<Boolean> confirmed = new CompletableFuture<>();

  /**
   * Creates a service. Waits for no request.
   *
   * @param client must have no {@link InodeCache}. If it continues a killed server's client, no
   *     command of that one is applied after a later one. To serve a subdirectory, it must know its
   *     cluster's ID. The caller closes it after this service
   */
  public NfsService(Host host, SandstoreClient client, MountSecret secret, NfsOptions options) {
    this(host, client, secret, options, Optional.empty());
  }

  /** As above. With a journal, a change may be durable only there when it is acknowledged. */
  public NfsService(
      Host host,
      SandstoreClient client,
      MountSecret secret,
      NfsOptions options,
      Optional<WriteBack.Storage> journal) {
    this.options = options;
    this.handles = new FileHandles(secret);
    FileId root = new FileId.Ordinary(options.root().inode());
    this.mountProgram =
        new MountProgram(secret, () -> handles.sign(FileHandles.tagOf(client.clusterId()), root));
    this.backend = new Backend(host, client, handles, options, journal);
  }

  /** States that the kernel has the root's handle, from this process or from a predecessor. */
  public void confirmMount() {
    mountProgram.close();
    confirmed.complete(true);
  }

  CallMeter meter() {
    return backend.meter;
  }

  boolean isConfirmed() {
    return confirmed.getNow(false);
  }

  @Override
  public Response accept(byte[] record, Peer peer) {
    RpcCall call;
    try {
      call = RpcCall.parse(record);
    } catch (RpcCall.RejectedException e) {
      return new Immediate(e.reply());
    }
    try {
      return route(call, peer);
    } catch (XdrException e) {
      return new Immediate(RpcReplies.garbage(call.xid()));
    }
  }

  private Response route(RpcCall call, Peer peer) throws XdrException {
    if (call.program() != PROGRAM && call.program() != MountProgram.NUMBER) {
      return new Immediate(RpcReplies.unknownProgram(call.xid()));
    }
    if (call.version() != VERSION) {
      return new Immediate(RpcReplies.unknownVersion(call.xid(), VERSION));
    }
    if (call.program() == MountProgram.NUMBER) {
      return new Immediate(mountProgram.reply(call));
    }
    Procedure procedure = Procedure.of(call.procedure()).orElse(null);
    if (procedure == null) {
      return new Immediate(RpcReplies.unknownProcedure(call.xid()));
    }
    if (procedure == Procedure.NULL) {
      return new Immediate(RpcReplies.success(call.xid()).toBuffer());
    }
    try {
      boolean small =
          procedure == Procedure.WRITE
              && call.body().remaining() <= RECORD_BYTES_MAX / Deferred.SMALL_PER_CALL;
      return new Deferred(authorize(procedure, call, peer), small);
    } catch (NfsException e) {
      return new Immediate(procedure.failure(call.xid(), e.status()));
    }
  }

  private Supplier<ByteBuffer> authorize(Procedure procedure, RpcCall call, Peer peer)
      throws XdrException, NfsException {
    XdrReader in = call.arguments();
    long inode = handles.read(in).file().inode(); // Every procedure's first argument.
    if (!peer.admit()) {
      throw new NfsException(Status.ACCES, "the connection is not the kernel's");
    }
    // The kernel sends the calls of all local users, with their true uids.
    if (call.uid().stream().noneMatch(uid -> uid == options.uid() || uid == 0)) {
      throw new NfsException(Status.ACCES, "the mount belongs to another user");
    }
    if (procedure.writes() && options.readOnly()) {
      throw new NfsException(Status.ROFS, "the mount is read-only");
    }
    Supplier<ByteBuffer> work = () -> run(procedure, call);
    if (procedure == Procedure.READ) {
      return reads.enqueue(inode, in.int64(), in.uint32(), work);
    }
    // A repeated WRITE could undo a later one. A repeated COMMIT is harmless.
    if (procedure.kind == Procedure.Kind.CHANGE || procedure == Procedure.WRITE) {
      return () -> replies.once(call, work);
    }
    return work;
  }

  private ByteBuffer run(Procedure procedure, RpcCall call) {
    if (procedure.kind != Procedure.Kind.PROBE && !confirmed.join()) {
      return procedure.failure(call.xid(), Status.ACCES);
    }
    return backend.run(procedure, call);
  }

  private static boolean isFinal(ByteBuffer reply) {
    return reply.limit() <= STATUS_AT || reply.getInt(STATUS_AT) != Status.JUKEBOX.code;
  }

  /** Closes the files in use, and commits the journal. */
  @Override
  public void close() throws IOException {
    mountProgram.close();
    confirmed.complete(false);
    backend.close();
  }
}
