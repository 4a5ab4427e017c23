package io.sandstore.sim;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.AccountBook;
import io.sandstore.client.AttributeChange;
import io.sandstore.client.ClientConfig;
import io.sandstore.client.Handover;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.WriteBack;
import io.sandstore.host.Disk;
import io.sandstore.host.Host;
import io.sandstore.host.Proof;
import io.sandstore.host.Subject;
import io.sandstore.mount.internal.files.MountRoot;
import io.sandstore.mount.internal.nfs.MountSecret;
import io.sandstore.mount.internal.nfs.NfsOptions;
import io.sandstore.mount.internal.nfs.NfsService;
import io.sandstore.mount.internal.rpc.RpcService;
import io.sandstore.testkit.NfsClient;
import io.sandstore.testkit.RpcMessage;
import io.sandstore.wire.Account;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.EnumSet;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.CompletableFuture;

/** An NFS server in a simulated process, and a client that has mounted it. */
public final class SimulatedNfs {

  public static final int UID = 501;
  static final NfsOptions OPTIONS = new NfsOptions(UID, 20, false, false);
  public static final NfsOptions MACOS = new NfsOptions(UID, 20, false, true);

  // nfsstat3
  public static final int NOENT = 2;
  public static final int IO = 5;
  public static final int ACCES = 13;
  public static final int EXIST = 17;
  public static final int INVAL = 22;
  public static final int FBIG = 27;
  public static final int NOSPC = 28;
  public static final int ROFS = 30;
  public static final int NAMETOOLONG = 63;
  public static final int DQUOT = 69;
  public static final int STALE = 70;
  public static final int BADHANDLE = 10001;
  public static final int NOT_SYNC = 10002;
  public static final int BAD_COOKIE = 10003;
  public static final int TOOSMALL = 10005;
  public static final int JUKEBOX = 10008;

  public interface Scenario {
    void run(SimulatedNfs nfs) throws Exception;
  }

  public interface Action {
    void run() throws Exception;
  }

  public final CalmCluster cluster;
  public final Host host;

  /** A client of the cluster that does not use NFS. */
  public final SandstoreClient admin;

  public final MountSecret secret = MountSecret.random();
  public final NfsClient client = new NfsClient(this::exchange, UID);

  public NfsService service;
  public NfsClient.Handle root;

  private NfsOptions options = OPTIONS;
  private Optional<String> user = Optional.empty();
  private ByteBuffer memory = ByteBuffer.allocateDirect(Handover.BYTES);
  private ByteBuffer clusterMemory = ByteBuffer.allocate(Handover.clusterBytes());
  private Optional<Disk> journal = Optional.empty();
  private int starts;

  private SimulatedNfs(CalmCluster cluster, Host host) {
    this.cluster = cluster;
    this.host = host;
    this.admin = CalmCluster.client(host);
  }

  /** Runs a scenario with a server that nobody has mounted yet. */
  public static void unmounted(Scenario scenario) throws Exception {
    unmounted(new CalmCluster(Map.of()), scenario);
  }

  private static void unmounted(CalmCluster cluster, Scenario scenario) throws Exception {
    cluster.run(
        host -> {
          cluster.awaitAll(host);
          SimulatedNfs nfs = new SimulatedNfs(cluster, host);
          nfs.start();
          scenario.run(nfs);
        });
  }

  public static void mounted(Scenario scenario) throws Exception {
    mounted(Map.of(), scenario);
  }

  public static void mounted(Map<String, String> settings, Scenario scenario) throws Exception {
    mounted(new CalmCluster(settings), scenario);
  }

  public static void mountedOnOneNode(Scenario scenario) throws Exception {
    mounted(new CalmCluster(Map.of(), 1, 1), scenario);
  }

  private static void mounted(CalmCluster cluster, Scenario scenario) throws Exception {
    unmounted(
        cluster,
        nfs -> {
          nfs.root = nfs.client.mount(nfs.secret.exportPath());
          nfs.service.confirmMount();
          scenario.run(nfs);
        });
  }

  public static void assertStatus(int status, Action action) {
    assertThatThrownBy(action::run)
        .isInstanceOfSatisfying(
            NfsClient.StatusException.class, e -> assertThat(e.status()).isEqualTo(status));
  }

  /** Returns the name of the server's process. */
  public String process() {
    return "nfs-" + starts;
  }

  private SandstoreClient start() {
    starts++;
    Host server =
        user.map(name -> new Proof.Certified(new Subject("sand", Subject.Role.USER, name)))
            .map(proof -> cluster.begin(process(), proof))
            .orElseGet(() -> cluster.begin(process()));
    SandstoreClient connected =
        SandstoreClient.continued(server, ClientConfig.of(CalmCluster.seeds()), handover());
    service =
        new NfsService(
            server, connected, secret, options, journal.map(_ -> WriteBack.Storage.of(journal)));
    return connected;
  }

  /** Returns a copy, because threads of the test may still use the client of a killed server. */
  private Handover handover() {
    memory = ByteBuffer.allocateDirect(Handover.BYTES).put(0, memory, 0, Handover.BYTES);
    clusterMemory = ByteBuffer.wrap(clusterMemory.array().clone());
    return new Handover(memory, clusterMemory);
  }

  /** Kills the server and starts its successor. */
  public void restart() {
    cluster.end(process());
    start();
    service.confirmMount();
  }

  /** Mounts one directory from a new server. */
  public void mountDirectory(String path) throws IOException {
    options =
        new NfsOptions(
            options.uid(),
            options.gid(),
            options.readOnly(),
            options.macOs(),
            MountRoot.find(admin, path));
    cluster.end(process());
    start().ping();
    root = client.mount(secret.exportPath());
    service.confirmMount();
  }

  public void restartWith(NfsOptions other) {
    options = other;
    restart();
  }

  /** Continues with write-back, and returns the disk of its journal. */
  public SimDisk restartWithJournal() {
    SimDisk disk = new SimDisk(new Random(1));
    journal = Optional.of(disk);
    restart();
    return disk;
  }

  /** Continues with the certificate of a new user, who may write to the root. */
  public void restartAsUser(int uid) throws IOException {
    new AccountBook(admin).addUser("ann", Account.User.newBuilder().setRole("user").setUid(uid));
    admin.setattr("/", AttributeChange.NONE.withMode(0777));
    user = Optional.of("ann");
    memory = ByteBuffer.allocateDirect(Handover.BYTES); // A session belongs to one certificate.
    restart();
  }

  /** Returns the number of entries in the cluster's log. */
  public long commits() throws IOException {
    return admin.status().getNodesList().stream()
        .mapToLong(node -> node.getStatus().getCommitIndex())
        .max()
        .orElseThrow();
  }

  public void disconnect() {
    cluster.cutOff(process(), cluster.names());
  }

  public void sleep(Duration time) throws InterruptedException {
    host.clock().sleep(time);
  }

  public void put(String path, byte[] bytes) throws IOException {
    try (SandFile file = admin.open(path, EnumSet.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT), 0644)) {
      file.write(ByteBuffer.wrap(bytes));
    }
  }

  public ByteBuffer exchange(byte[] call) {
    return switch (service.accept(call, () -> true)) {
      case RpcService.Immediate immediate -> immediate.reply();
      case RpcService.Deferred deferred -> deferred.work().get();
    };
  }

  /** Sends a call on another thread. */
  public CompletableFuture<ByteBuffer> begin(RpcMessage call) {
    CompletableFuture<ByteBuffer> reply = new CompletableFuture<>();
    host.threads().start("call", () -> reply.complete(exchange(call.toBytes())));
    return reply;
  }
}
