package io.sandstore.sim.mount;

import static io.sandstore.sim.SimulatedNfs.assertStatus;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.AttributeChange;
import io.sandstore.mount.internal.nfs.MountSecret;
import io.sandstore.mount.internal.nfs.NfsOptions;
import io.sandstore.mount.internal.nfs.NfsService;
import io.sandstore.mount.internal.rpc.RpcService;
import io.sandstore.sim.SimulatedNfs;
import io.sandstore.testkit.NfsClient;
import io.sandstore.testkit.NfsClient.Handle;
import io.sandstore.testkit.RpcMessage;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** The NFS server's authentication, permissions and handling of malformed calls. */
class NfsAccessTest {

  private static final int GARBAGE_ARGS = 4;

  @Test
  void exportPathWorksOnceAndIsNotListed() throws Exception {
    SimulatedNfs.unmounted(
        nfs -> {
          RpcMessage export = RpcMessage.call(1, RpcMessage.MOUNT, 3, 5, 0);
          assertThat(words(nfs, export)).containsExactly(1, 1, 0, 0, 0, 0, 0);
          assertStatus(SimulatedNfs.ACCES, () -> nfs.client.mount("/"));
          assertStatus(
              SimulatedNfs.ACCES, () -> nfs.client.mount(MountSecret.random().exportPath()));

          Handle root = nfs.client.mount(nfs.secret.exportPath());
          assertThat(nfs.client.stat(root).inode()).isEqualTo(1);
          assertStatus(SimulatedNfs.ACCES, () -> nfs.client.mount(nfs.secret.exportPath()));
          nfs.restart();
          assertStatus(SimulatedNfs.ACCES, () -> nfs.client.mount(nfs.secret.exportPath()));
        });
  }

  @Test
  void rootHandleOpensNoFileIfTheMountIsNeverConfirmed() throws Exception {
    SimulatedNfs.unmounted(
        nfs -> {
          Handle root = nfs.client.mount(nfs.secret.exportPath());
          var reply = nfs.begin(nfs.client.call(NfsClient.MKDIR, root).string("d").mode(0755));
          nfs.sleep(Duration.ofSeconds(5));
          assertThat(reply).isNotDone();

          nfs.service.close();
          assertThat(reply.join().getInt(24)).isEqualTo(SimulatedNfs.ACCES);
          assertThat(nfs.admin.readdir("/")).isEmpty();
        });
  }

  @Test
  void alteredHandlesAndOtherLocalUsersAreRejectedWithoutWork() throws Exception {
    SimulatedNfs.mounted(
        nfs -> {
          Handle file = nfs.client.create(nfs.root, "f", 0666);
          byte[] genuine = HexFormat.of().parseHex(file.hex());
          for (int i = 0; i < genuine.length; i++) {
            byte[] altered = genuine.clone();
            altered[i] = (byte) (altered[i] ^ 1);
            Handle handle = new Handle(HexFormat.of().formatHex(altered));
            assertStatus(SimulatedNfs.BADHANDLE, () -> nfs.client.stat(handle));
            assertStatus(
                SimulatedNfs.BADHANDLE, () -> nfs.client.rename(nfs.root, "f", handle, "g"));
          }
          NfsClient other = new NfsClient(nfs::exchange, SimulatedNfs.UID + 1);
          assertStatus(SimulatedNfs.ACCES, () -> other.read(file, 0, 1));
          assertThat(nfs.service.accept(other.call(NfsClient.GETATTR, file).toBytes(), () -> true))
              .isInstanceOf(RpcService.Immediate.class);
          assertThat(new NfsClient(nfs::exchange, 0).stat(file).size()).isZero();
        });
  }

  @Test
  void genuineHandleGivesNoAccessOnAConnectionThatIsNotAdmitted() throws Exception {
    SimulatedNfs.mounted(
        nfs -> {
          byte[] mkdir =
              nfs.client.call(NfsClient.MKDIR, nfs.root).string("d").mode(0755).toBytes();
          assertThat(nfs.service.accept(mkdir, () -> false))
              .isInstanceOfSatisfying(
                  RpcService.Immediate.class,
                  denial -> assertThat(denial.reply().getInt(24)).isEqualTo(SimulatedNfs.ACCES));
          assertThat(nfs.admin.readdir("/")).isEmpty();
        });
  }

  @Test
  void unknownProgramsVersionsProceduresAndCredentialsGetTheirErrors() throws Exception {
    SimulatedNfs.unmounted(
        nfs -> {
          int acl = 100227;
          assertThat(words(nfs, RpcMessage.call(7, acl, 3, 0, 0)))
              .containsExactly(7, 1, 0, 0, 0, 1);
          assertThat(words(nfs, RpcMessage.call(7, RpcMessage.NFS, 4, 0, 0))).endsWith(2, 3, 3);
          assertThat(words(nfs, RpcMessage.call(7, RpcMessage.NFS, 3, 22, 0))).endsWith(3);
          assertThat(words(nfs, RpcMessage.call(7, RpcMessage.NFS, 3, -1, 0))).endsWith(3);
          assertThat(words(nfs, new RpcMessage().ints(7, 0, 3))).containsExactly(7, 1, 1, 0, 2, 2);
          RpcMessage gss = new RpcMessage().ints(7, 0, 2, RpcMessage.NFS, 3, 0, 6, 0, 0, 0);
          assertThat(words(nfs, gss)).containsExactly(7, 1, 1, 1, 1);
        });
  }

  @Test
  void everyTruncationOfAWriteIsGarbageAndWritesNothing() throws Exception {
    SimulatedNfs.mounted(
        nfs -> {
          Handle file = nfs.client.create(nfs.root, "f", 0644);
          byte[] call = nfs.client.writeCall(file, 0, new byte[10], true).toBytes();
          for (int length = 0; length < call.length; length++) {
            assertThat(nfs.exchange(Arrays.copyOf(call, length)).getInt(20))
                .isEqualTo(GARBAGE_ARGS);
          }
          byte[] tooLong = new byte[NfsService.IO_BYTES_MAX + 1];
          assertThat(words(nfs, nfs.client.writeCall(file, 0, tooLong, true)))
              .endsWith(GARBAGE_ARGS);
          assertStatus(SimulatedNfs.FBIG, () -> nfs.client.write(file, -1, new byte[1], true));
          assertThat(nfs.client.stat(file).size()).isZero();
        });
  }

  @Test
  void argumentsOfAnyValueNeverFaultTheServer() throws Exception {
    SimulatedNfs.mounted(
        nfs -> {
          int[] values = {0, 0, 0, 1, 1, 2, 4, 0x61616161, -1, Integer.MAX_VALUE};
          List<Handle> handles = List.of(nfs.root, nfs.client.create(nfs.root, "f", 0644));
          Random random = new Random(1);
          for (int i = 0; i < 1000; i++) {
            RpcMessage call = nfs.client.call(1 + i % 21, handles.get(random.nextInt(2)));
            random.ints(random.nextInt(16), 0, values.length).forEach(v -> call.ints(values[v]));
            List<Integer> reply = words(nfs, call);
            assertThat(reply.get(5) == GARBAGE_ARGS ? 0 : reply.get(6))
                .as(HexFormat.of().formatHex(call.toBytes()))
                .isNotEqualTo(10006);
          }
        });
  }

  @Test
  void invalidNamesAreRejected() throws Exception {
    SimulatedNfs.mounted(
        nfs -> {
          Handle directory = nfs.client.mkdir(nfs.root, "d");
          for (String name : List.of("", "/f", "a/b", "a\0b", "..")) {
            assertStatus(SimulatedNfs.INVAL, () -> nfs.client.create(directory, name, 0644));
          }
          RpcMessage latin1 = nfs.client.call(NfsClient.LOOKUP, directory).opaque(new byte[] {-4});
          assertStatus(SimulatedNfs.INVAL, () -> nfs.client.send(latin1));
          assertStatus(
              SimulatedNfs.NAMETOOLONG, () -> nfs.client.mkdir(directory, "x".repeat(256)));
          nfs.client.mkdir(directory, "x".repeat(255));
          assertThat(nfs.admin.readdir("/d")).hasSize(1);
        });
  }

  @Test
  void filesOfTheClusterIdentityAppearUnderTheLocalUid() throws Exception {
    SimulatedNfs.mounted(
        nfs -> {
          Handle ofAdmin = nfs.client.create(nfs.root, "admin", 0400);
          assertThat(nfs.client.stat(ofAdmin).uid()).isEqualTo(SimulatedNfs.UID);
          assertThat(nfs.client.access(ofAdmin)).isEqualTo(0x01);

          nfs.restartAsUser(7000);
          Handle own = nfs.client.create(nfs.root, "own", 0644);
          assertThat(nfs.admin.stat("/own").uid()).isEqualTo(7000);
          assertThat(nfs.client.stat(own).uid()).isEqualTo(SimulatedNfs.UID);
          assertThat(nfs.client.access(own)).isEqualTo(0x0d);
          assertThat(nfs.client.stat(ofAdmin).uid()).isZero();
          assertThat(nfs.client.access(ofAdmin)).isZero();
          nfs.admin.setattr("/admin", AttributeChange.NONE.withUid(SimulatedNfs.UID));
          assertThat(nfs.client.stat(ofAdmin).uid()).isEqualTo(7000);
          assertStatus(SimulatedNfs.ACCES, () -> nfs.client.read(ofAdmin, 0, 1));
          assertStatus(SimulatedNfs.ACCES, () -> nfs.client.write(ofAdmin, 0, new byte[1], false));
          assertStatus(SimulatedNfs.ACCES, () -> nfs.client.truncate(ofAdmin, 0));
        });
  }

  @Test
  void ownerWritesToAReadOnlyFileAlsoAfterARestart() throws Exception {
    SimulatedNfs.mounted(
        nfs -> {
          nfs.restartAsUser(7000);
          Handle file = nfs.client.create(nfs.root, "object", 0444);
          nfs.client.write(file, 0, new byte[] {1}, true);
          nfs.restart();
          nfs.client.write(file, 1, new byte[] {2}, true);
          assertThat(nfs.admin.readAll("/object")).containsExactly(1, 2);
        });
  }

  @Test
  void readOnlyMountRejectsChanges() throws Exception {
    SimulatedNfs.mounted(
        nfs -> {
          Handle file = nfs.client.create(nfs.root, "f", 0644);
          nfs.restartWith(new NfsOptions(SimulatedNfs.UID, 20, true, false));
          assertStatus(SimulatedNfs.ROFS, () -> nfs.client.write(file, 0, new byte[1], false));
          assertStatus(SimulatedNfs.ROFS, () -> nfs.client.remove(nfs.root, "f"));
          assertThat(nfs.client.access(file)).isEqualTo(0x01);
        });
  }

  private static List<Integer> words(SimulatedNfs nfs, RpcMessage call) {
    ByteBuffer reply = nfs.exchange(call.toBytes());
    return IntStream.range(0, reply.limit() / 4).mapToObj(i -> reply.getInt(4 * i)).toList();
  }
}
