import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import io.sandstore.client.*;
import io.sandstore.host.*;
import io.sandstore.host.jvm.*;
import io.sandstore.rpc.Peer;
import io.sandstore.wire.*;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.IntSupplier;

/** Uses the parts of the 0.1.0 API that are deprecated today, and prints what they do. */
public class OldProgram {

  static final List<String> SEEDS = List.of(System.getenv("SANDSTORE_SEEDS").split(","));

  public static void main(String[] args) throws Exception {
    Counting telemetry = new Counting();
    Host host = JvmHost.create(4, telemetry);
    ClientConfig config = new ClientConfig(SEEDS, Duration.ofMinutes(1), 65536, 2, 1024);
    System.out.printf("config: %s %d %d %d%n",
        config.timeout(), config.blockBytes(), config.blocksInFlight(), config.inlineBytes());
    try (SandstoreClient client = new SandstoreClient(host, config)) {
      files(client);
      leadership(client);
    }
    System.out.printf("telemetry: bytes counted %b, load %s%n",
        telemetry.sent.sum() > 0, Telemetry.NONE.load().operationsPerSecond());
    peer(host);
    messages();
    System.exit(0);
  }

  static void files(SandstoreClient client) throws Exception {
    try (SandFile file = client.open("/old", Set.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT), 0644)) {
      file.write(ByteBuffer.wrap(new byte[5]));
      file.fsync();
    }
    client.setattr("/old", new AttributeChange(OptionalInt.of(0600), OptionalInt.empty(),
        OptionalInt.empty(), OptionalLong.of(1000), OptionalLong.of(2000)));
    FileStat s = client.stat("/old");
    FileStat copy = new FileStat(s.inode(), s.type(), s.mode(), s.uid(), s.gid(), s.size(),
        s.links(), s.atimeMs(), s.mtimeMs(), s.ctimeMs());
    System.out.printf("stat: equal %b, mode %o, mtime %d, size %d%n",
        copy.equals(s), copy.mode(), copy.mtimeMs(), copy.size());
  }

  static void leadership(SandstoreClient client) throws Exception {
    ClusterStatus.Entry leader = leader(client);
    System.out.println("leader: has the role " + leader.getStatus().getRole());
    String next = leader.getName().equals("sandstore-0") ? "sandstore-1" : "sandstore-0";
    client.transferLeadership(leader.getAddress(), next);
    for (int tries = 0; tries < 300 && !leader(client).getName().equals(next); tries++) {
      Thread.sleep(100);
    }
    System.out.println("transferLeadership: moved " + leader(client).getName().equals(next));
  }

  static ClusterStatus.Entry leader(SandstoreClient client) throws Exception {
    while (true) {
      for (ClusterStatus.Entry node : client.status().getNodesList()) {
        if (node.getStatus().getLeader().equals(node.getName())) {
          return node;
        }
      }
      Thread.sleep(100);
    }
  }

  static void peer(Host host) throws Exception {
    Network network = new TcpNetwork(host.threads(), 2, Telemetry.NONE);
    Host own = new Host(host.clock(), host.random(), host.threads(), network, host.buffers(),
        host.memory(), Telemetry.NONE, host.halt());
    Deadline deadline = host.clock().deadline(Duration.ofMinutes(1));
    try (Peer peer = new Peer(own, SEEDS.getFirst(), Hello::getDefaultInstance)) {
      Header ping = Header.newBuilder().setPing(Ping.getDefaultInstance()).build();
      System.out.printf("peer: greeted %b, done %b %b%n",
          peer.greet(deadline).getName().equals("sandstore-0"),
          peer.call(ping.toBuilder(), deadline).header().hasDone(),
          peer.begin(Peer.CONTROL, ping.toBuilder(), Frame.NO_PAYLOAD, deadline)
              .await().header().hasDone());
    }
  }

  static void messages() {
    System.out.printf("errno: %d %b %s%n", Errno.NOT_LEADER.getNumber(),
        Errno.forNumber(Errno.NOT_LEADER_VALUE) == Errno.NOT_LEADER,
        hex(Fault.newBuilder().setErrno(Errno.NOT_LEADER).build()));
    ByteString n = ByteString.copyFromUtf8("n");
    NodeStatus status = NodeStatus.newBuilder().setLeader("n").build();
    System.out.printf("NodeStatus.leader: %s %s %s %b%n", hex(status),
        status.getLeaderBytes().toStringUtf8(), NodeStatus.newBuilder().setLeaderBytes(n).getLeader(),
        hex(status.toBuilder().clearLeader().build()).isEmpty());
    Header header = Header.newBuilder().setLeader("n").build();
    System.out.printf("Header.leader: %s %s %s %b%n", hex(header),
        header.getLeaderBytes().toStringUtf8(), Header.newBuilder().setLeaderBytes(n).getLeader(),
        hex(header.toBuilder().clearLeader().build()).isEmpty());
    WriteBlockReply reply = WriteBlockReply.newBuilder().setHolders(5).build();
    NewExtent extent = NewExtent.newBuilder().setHolders(5).build();
    BlockRecord block = BlockRecord.newBuilder().setHolders(5).build();
    String cleared = hex(reply.toBuilder().clearHolders().build())
        + hex(extent.toBuilder().clearHolders().build())
        + hex(block.toBuilder().clearHolders().build());
    System.out.printf("holders: %s %s %s %d %d %d %b%n", hex(reply), hex(extent), hex(block),
        reply.getHolders(), extent.getHolders(), block.getHolders(), cleared.isEmpty());
  }

  static String hex(Message message) {
    return HexFormat.of().formatHex(message.toByteArray());
  }

  /** Implements exactly the methods that the interface had in 0.1.0. */
  static class Counting implements Telemetry {
    final LongAdder sent = new LongAdder();

    public void network(long out, long in) { sent.add(out); }
    public void request(String operation, boolean client, String outcome, long nanos) {}
    public void logged(int entries, long bytes, long nanos) {}
    public void committed(int commands, long queued, long replicated, long applied) {}
    public void blockWritten(long named, long copied) {}
    public void blockRead(String source, long nanos) {}
    public void role(String role) {}
    public void queue(String name, IntSupplier depth) {}
    public void rejected(String queue) {}
    public Load load() { return new Load(0, 0, 0); }
    public List<Telemetry.Event> events() { return List.of(); }
  }
}
