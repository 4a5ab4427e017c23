package io.sandstore.sim.mount;

import static org.assertj.core.api.Assertions.assertThat;

import com.code_intelligence.jazzer.junit.FuzzTest;
import io.sandstore.mount.internal.nfs.NfsService;
import io.sandstore.sim.SimulatedNfs;
import io.sandstore.testkit.NfsClient;
import io.sandstore.testkit.RpcMessage;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * No authenticated NFS call causes an internal error. An input is a series of calls in a prepared
 * directory of a simulated node, each a procedure's number and its arguments as opaque data. Every
 * field of 32 bytes is replaced by the signed handle that its first byte selects: a prepared one,
 * or one that an earlier call has created.
 */
@Tag("slow")
class NfsFuzzTest {

  private static final int CALLS_MAX = 8;
  private static final int HANDLE_BYTES = 32;
  private static final int TOP = 0;
  private static final int FILE = 1;
  private static final int DIRECTORY = 2;
  private static final int SYMLINK = 3;
  private static final int CREATED = 4;

  private static final int SUCCESS = 0;
  private static final int GARBAGE_ARGS = 4;
  private static final int SERVERFAULT = 10006;

  private static final Set<Integer> CREATING =
      Set.of(NfsClient.CREATE, NfsClient.MKDIR, NfsClient.SYMLINK, NfsClient.MKNOD);
  private static final Set<Integer> CHANGING =
      Set.of(
          NfsClient.SETATTR,
          NfsClient.WRITE,
          NfsClient.REMOVE,
          NfsClient.RMDIR,
          NfsClient.RENAME,
          NfsClient.LINK);

  /** Bounds the heap. Starting a node takes much longer than one input. */
  private static final int DIRECTORIES_PER_NODE = 2000;

  private static final Server PLAIN = new Server(_ -> {});
  private static final Server MACOS =
      new Server(
          nfs -> {
            nfs.restartWith(SimulatedNfs.MACOS);
            nfs.restartWithJournal();
          });

  /** Short series, because one that changes nothing needs no commit and no new directory. */
  private static List<RpcMessage> everyProcedure() {
    RpcMessage write = on(CREATED).int64(2).ints(3, 0).string("abc");
    List<RpcMessage> seeds = new ArrayList<>();
    seeds.add(call(NfsClient.GETATTR, on(FILE)));
    seeds.add(
        call(NfsClient.SETATTR, on(FILE).ints(1, 0644, 0, 0, 1).int64(9).ints(1, 2, 5, 6, 0)));
    seeds.add(call(NfsClient.LOOKUP, on(TOP).string("file")));
    seeds.add(call(NfsClient.ACCESS, on(FILE).ints(0x3f)));
    seeds.add(call(NfsClient.READLINK, on(SYMLINK)));
    seeds.add(call(NfsClient.READ, on(FILE).int64(0).ints(100)));
    seeds.add(call(NfsClient.MKDIR, on(DIRECTORY).string("b").mode(0700)));
    seeds.add(call(NfsClient.SYMLINK, on(DIRECTORY).string("c").mode(0777).string("a")));
    seeds.add(call(NfsClient.MKNOD, on(DIRECTORY).string("fifo").ints(7).mode(0600)));
    seeds.add(call(NfsClient.LINK, on(FILE).opaque(handle(DIRECTORY)).string("e")));
    seeds.add(call(NfsClient.RENAME, on(TOP).string("file").opaque(handle(DIRECTORY)).string("é")));
    seeds.add(call(NfsClient.READDIR, on(TOP).int64(0).int64(0).ints(4096)));
    seeds.add(call(NfsClient.READDIRPLUS, on(TOP).int64(0).int64(0).ints(4096, 4096)));
    seeds.add(call(NfsClient.REMOVE, on(TOP).string("link")));
    seeds.add(call(NfsClient.RMDIR, on(TOP).string("directory")));
    seeds.add(call(NfsClient.FSSTAT, on(TOP)));
    seeds.add(call(NfsClient.FSINFO, on(TOP)));
    seeds.add(call(NfsClient.PATHCONF, on(TOP)));
    for (String name : List.of("a", "._file", ".DS_Store")) {
      RpcMessage series = call(NfsClient.CREATE, on(TOP).string(name).ints(1).mode(0600));
      series.ints(NfsClient.WRITE).opaque(write.toBytes());
      series.ints(NfsClient.COMMIT).opaque(on(CREATED).int64(0).ints(0).toBytes());
      seeds.add(series.ints(NfsClient.READ).opaque(on(CREATED).int64(1).ints(9).toBytes()));
    }
    return seeds;
  }

  private static RpcMessage call(int procedure, RpcMessage arguments) {
    return new RpcMessage().ints(procedure).opaque(arguments.toBytes());
  }

  private static RpcMessage on(int file) {
    return new RpcMessage().opaque(handle(file));
  }

  private static byte[] handle(int file) {
    return Arrays.copyOf(new byte[] {(byte) file}, HANDLE_BYTES);
  }

  static Stream<Arguments> series() {
    return everyProcedure().stream().map(seed -> Arguments.of((Object) seed.toBytes()));
  }

  @Test
  void seedsRunEveryProcedureSuccessfully() throws Exception {
    Set<Integer> succeeded = new HashSet<>();
    for (RpcMessage seed : everyProcedure()) {
      succeeded.addAll(PLAIN.run(seed.toBytes()));
    }
    assertThat(succeeded).hasSize(NfsClient.COMMIT);
  }

  @MethodSource("series")
  @FuzzTest
  void calls(byte[] data) throws Exception {
    PLAIN.run(data);
  }

  /** With sidecar files, equivalent names and write-back. */
  @MethodSource("series")
  @FuzzTest
  void macos(byte[] data) throws Exception {
    MACOS.run(data);
  }

  /** Serves many inputs. Their directory is replaced once one has changed it. */
  private static final class Server {
    private final SimulatedNfs.Scenario setUp;
    private final List<NfsClient.Handle> handles = new ArrayList<>();
    private SimulatedNfs nfs;
    private int directories;
    private int xid;

    Server(SimulatedNfs.Scenario setUp) {
      this.setUp = setUp;
    }

    /** Returns the procedures that succeeded. */
    Set<Integer> run(byte[] data) throws Exception {
      if (handles.isEmpty() && directories++ % DIRECTORIES_PER_NODE == 0) {
        SimulatedNfs.mountedOnOneNode(started -> nfs = started);
        nfs.cluster.run(_ -> setUp.run(nfs));
      }
      Set<Integer> succeeded = new HashSet<>();
      nfs.cluster.run(_ -> send(ByteBuffer.wrap(data), succeeded));
      return succeeded;
    }

    private void prepare() throws IOException {
      NfsClient client = nfs.client;
      NfsClient.Handle top = client.mkdir(nfs.root, "input-" + directories);
      handles.add(top);
      handles.add(client.create(top, "file", 0644));
      handles.add(client.mkdir(top, "directory"));
      RpcMessage link = client.call(NfsClient.SYMLINK, top).string("link").mode(0777);
      handles.add(client.created(link.string("file")));
    }

    private void send(ByteBuffer in, Set<Integer> succeeded) throws IOException {
      if (handles.isEmpty()) {
        prepare();
      }
      for (int i = 0; i < CALLS_MAX && in.remaining() >= 2 * Integer.BYTES; i++) {
        int procedure = 1 + Math.floorMod(in.getInt() - 1, NfsClient.COMMIT);
        int length = in.getInt();
        byte[] arguments = new byte[Math.clamp(length, 0, in.remaining())];
        in.get(arguments);
        if (succeeds(procedure, signed(arguments, handles))) {
          succeeded.add(procedure);
        }
      }
      if (!Collections.disjoint(succeeded, CREATING)
          || !Collections.disjoint(succeeded, CHANGING)) {
        handles.clear();
        assertThat(nfs.client.stat(nfs.root).inode()).as("the server still works").isEqualTo(1);
      }
    }

    private boolean succeeds(int procedure, byte[] arguments) {
      xid--; // Never that of a cached reply.
      byte[] head = RpcMessage.call(xid, RpcMessage.NFS, 3, procedure, SimulatedNfs.UID).toBytes();
      ByteBuffer call = ByteBuffer.allocate(head.length + arguments.length);
      ByteBuffer reply = nfs.exchange(call.put(head).put(arguments).array());

      assertThat(reply.getInt(0)).isEqualTo(xid);
      assertThat(reply.remaining() % Integer.BYTES).isZero();
      assertThat(reply.remaining()).isLessThanOrEqualTo(NfsService.RECORD_BYTES_MAX);
      if (reply.getInt(20) != SUCCESS) {
        assertThat(reply.getInt(20)).isEqualTo(GARBAGE_ARGS);
        return false;
      }
      int status = reply.getInt(24);
      assertThat(status).as("procedure %d", procedure).isNotIn(SERVERFAULT, SimulatedNfs.JUKEBOX);
      if (status == SUCCESS && CREATING.contains(procedure)) {
        handles.add(
            new NfsClient.Handle(HexFormat.of().formatHex(NfsClient.opaque(reply.position(32)))));
      }
      return status == SUCCESS;
    }
  }

  private static byte[] signed(byte[] arguments, List<NfsClient.Handle> handles) {
    RpcMessage signed = new RpcMessage();
    ByteBuffer in = ByteBuffer.wrap(arguments);
    while (in.remaining() >= Integer.BYTES) {
      int word = in.getInt();
      if (word == HANDLE_BYTES && in.remaining() >= HANDLE_BYTES) {
        signed.handle(handles.get(Math.floorMod(in.get(in.position()), handles.size())));
        in.position(in.position() + HANDLE_BYTES);
      } else {
        signed.ints(word);
      }
    }
    return signed.toBytes();
  }
}
