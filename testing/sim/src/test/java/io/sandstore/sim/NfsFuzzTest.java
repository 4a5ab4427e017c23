package io.sandstore.sim;

import static org.assertj.core.api.Assertions.assertThat;

import com.code_intelligence.jazzer.junit.FuzzTest;
import io.sandstore.mount.internal.nfs.NfsService;
import io.sandstore.testkit.NfsClient;
import io.sandstore.testkit.RpcMessage;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * No authenticated NFS call causes an internal error. An input is a series of calls in a new
 * directory of a simulated cluster, each a procedure's number and its arguments as opaque data.
 * Every field of 32 bytes is replaced by the signed handle that its first byte selects.
 */
@Tag("slow")
class NfsFuzzTest {

  private static final int CALLS_MAX = 64;
  private static final int HANDLE_BYTES = 32;
  private static final int TOP = 0;
  private static final int FILE = 1;
  private static final int DIRECTORY = 2;
  private static final int SYMLINK = 3;

  private static final int SUCCESS = 0;
  private static final int GARBAGE_ARGS = 4;
  private static final int SERVERFAULT = 10006;

  private static final byte[] EVERY_PROCEDURE = everyProcedure();

  /** Starting a cluster takes much longer than one input. */
  private static final int INPUTS_PER_CLUSTER = 200;

  private static SimulatedNfs mounted;
  private static int inputs;

  private static byte[] everyProcedure() {
    RpcMessage calls = new RpcMessage();
    add(calls, NfsClient.GETATTR, on(FILE));
    add(calls, NfsClient.SETATTR, on(FILE).ints(1, 0644, 0, 0, 1).int64(9).ints(1, 2, 5, 6, 0));
    add(calls, NfsClient.LOOKUP, on(TOP).string("file"));
    add(calls, NfsClient.ACCESS, on(FILE).ints(0x3f));
    add(calls, NfsClient.READLINK, on(SYMLINK));
    add(calls, NfsClient.WRITE, on(FILE).int64(2).ints(3, 0).string("abc"));
    add(calls, NfsClient.READ, on(FILE).int64(0).ints(100));
    add(calls, NfsClient.COMMIT, on(FILE).int64(0).ints(0));
    add(calls, NfsClient.CREATE, on(DIRECTORY).string("a").ints(1).mode(0600));
    add(calls, NfsClient.MKDIR, on(DIRECTORY).string("b").mode(0700));
    add(calls, NfsClient.SYMLINK, on(DIRECTORY).string("c").mode(0777).string("a"));
    add(calls, NfsClient.MKNOD, on(DIRECTORY).string("fifo").ints(7).mode(0600));
    add(calls, NfsClient.LINK, on(FILE).opaque(handle(DIRECTORY)).string("e"));
    add(calls, NfsClient.RENAME, on(DIRECTORY).string("a").opaque(handle(TOP)).string("é"));
    add(calls, NfsClient.READDIR, on(DIRECTORY).int64(0).int64(0).ints(4096));
    add(calls, NfsClient.READDIRPLUS, on(TOP).int64(0).int64(0).ints(4096, 4096));
    add(calls, NfsClient.REMOVE, on(DIRECTORY).string("c"));
    add(calls, NfsClient.RMDIR, on(DIRECTORY).string("b"));
    add(calls, NfsClient.FSSTAT, on(TOP));
    add(calls, NfsClient.FSINFO, on(TOP));
    add(calls, NfsClient.PATHCONF, on(TOP));
    return calls.toBytes();
  }

  private static void add(RpcMessage calls, int procedure, RpcMessage arguments) {
    calls.ints(procedure).opaque(arguments.toBytes());
  }

  private static RpcMessage on(int file) {
    return new RpcMessage().opaque(handle(file));
  }

  private static byte[] handle(int file) {
    return Arrays.copyOf(new byte[] {(byte) file}, HANDLE_BYTES);
  }

  static Stream<Arguments> series() {
    return Stream.of(Arguments.of((Object) EVERY_PROCEDURE));
  }

  @MethodSource("series")
  @FuzzTest
  void calls(byte[] data) throws Exception {
    if (data.length < 2 * Integer.BYTES) {
      return;
    }
    if (inputs++ % INPUTS_PER_CLUSTER == 0) {
      SimulatedNfs.mounted(nfs -> mounted = nfs);
    }
    mounted.cluster.run(_ -> send(mounted, data));
  }

  private static void send(SimulatedNfs nfs, byte[] data) throws IOException {
    NfsClient client = nfs.client;
    NfsClient.Handle top = client.mkdir(nfs.root, "input-" + inputs);
    RpcMessage link = client.call(NfsClient.SYMLINK, top).string("link").mode(0777);
    List<NfsClient.Handle> handles =
        List.of(
            top,
            client.create(top, "file", 0644),
            client.mkdir(top, "directory"),
            client.created(link.string("file")));
    ByteBuffer in = ByteBuffer.wrap(data);
    for (int i = 0; i < CALLS_MAX && in.remaining() >= 2 * Integer.BYTES; i++) {
      int procedure = 1 + Math.floorMod(in.getInt() - 1, NfsClient.COMMIT);
      int length = in.getInt();
      byte[] arguments = new byte[Math.clamp(length, 0, in.remaining())];
      in.get(arguments);
      sign(arguments, handles);
      int xid = -(inputs * CALLS_MAX + i); // never that of a cached reply
      byte[] head = RpcMessage.call(xid, RpcMessage.NFS, 3, procedure, SimulatedNfs.UID).toBytes();
      ByteBuffer call = ByteBuffer.allocate(head.length + arguments.length);
      ByteBuffer reply = nfs.exchange(call.put(head).put(arguments).array());

      assertThat(reply.getInt(0)).isEqualTo(xid);
      assertThat(reply.remaining() % Integer.BYTES).isZero();
      assertThat(reply.remaining()).isLessThanOrEqualTo(NfsService.RECORD_BYTES_MAX);
      if (reply.getInt(20) == SUCCESS) {
        assertThat(reply.getInt(24)).as("procedure %d", procedure).isNotEqualTo(SERVERFAULT);
      } else {
        assertThat(reply.getInt(20)).isEqualTo(GARBAGE_ARGS);
        assertThat(data).as("the seed's procedure %d", procedure).isNotEqualTo(EVERY_PROCEDURE);
      }
    }
    assertThat(client.stat(nfs.root).inode()).as("the server still works").isEqualTo(1);
  }

  private static void sign(byte[] arguments, List<NfsClient.Handle> handles) {
    ByteBuffer fields = ByteBuffer.wrap(arguments);
    int at = 0;
    while (at + Integer.BYTES + HANDLE_BYTES <= arguments.length) {
      boolean isHandle = fields.getInt(at) == HANDLE_BYTES;
      at += Integer.BYTES;
      if (isHandle) {
        NfsClient.Handle handle = handles.get(Math.floorMod(arguments[at], handles.size()));
        fields.put(at, HexFormat.of().parseHex(handle.hex()));
        at += HANDLE_BYTES;
      }
    }
  }
}
