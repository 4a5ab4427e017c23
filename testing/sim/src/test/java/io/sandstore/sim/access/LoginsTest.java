package io.sandstore.sim.access;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import com.google.protobuf.TextFormat;
import com.google.protobuf.UnknownFieldSet;
import io.sandstore.client.AccountBook;
import io.sandstore.client.ClientConfig;
import io.sandstore.client.Identity;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.host.Frame;
import io.sandstore.host.Host;
import io.sandstore.host.Proof;
import io.sandstore.host.Subject;
import io.sandstore.host.Subject.Role;
import io.sandstore.rpc.RpcClient;
import io.sandstore.rpc.Token;
import io.sandstore.sim.SimCluster;
import io.sandstore.sim.SimProcess;
import io.sandstore.wire.Account;
import io.sandstore.wire.Extent;
import io.sandstore.wire.Header;
import io.sandstore.wire.Hello;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.util.EnumSet;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Users at whole nodes: what is believed of them, where, and for how long. */
class LoginsTest {

  private static final byte[] BYTES = new byte[300_000];

  static {
    new Random(1).nextBytes(BYTES);
  }

  private SimCluster cluster;
  private AccountBook book;
  private Host ann;

  private void start(String profile) {
    cluster = new SimCluster(1, SimCluster.NAMES, name -> profile);
    cluster.awaitWhole();
    book = new AccountBook(cluster.client);
    ann = machine(Role.USER, "ann");
    cluster.inClient(
        () -> {
          book.addUser("ann", Account.User.newBuilder().setRole("user").setUid(501));
          cluster.client.mkdir("/all", 0777);
          try (SandstoreClient client = client(ann);
              SandFile file =
                  client
                      .as(Identity.of(0, 0))
                      .open("/all/anns", EnumSet.of(OpenFlag.O_CREAT, OpenFlag.O_WRONLY), 0600)) {
            file.write(ByteBuffer.wrap(BYTES));
          }
        });
  }

  private Host machine(Role role, String name) {
    SimProcess process = new SimProcess(cluster.world, name, cluster.network);
    process.proof = new Proof.Certified(new Subject("sand", role, name));
    return process.host;
  }

  private SandstoreClient client(Host host) {
    return new SandstoreClient(host, ClientConfig.of(cluster.seeds()).withBlockBytes(64 << 10));
  }

  private static RpcClient link(Host host, String node, String token) {
    return new RpcClient(host, node + ":9070", () -> Hello.newBuilder().setToken(token).build());
  }

  private Header call(RpcClient link, String text, Object... values)
      throws IOException, InterruptedException {
    Header request = TextFormat.parse(text.formatted(values), Header.class);
    try (Frame answer = link.call(request.toBuilder(), cluster.deadline(Duration.ofSeconds(5)))) {
      return answer.header();
    }
  }

  /** The request by which ann reads her first block. */
  private String annsRead() throws IOException, InterruptedException {
    String layout = "ask { query { layout { inode: %d length: 1 } } }";
    long file = cluster.client.stat("/all/anns").inode();
    Extent extent = call(link(ann, "n-0", ""), layout, file).getAnswer().getExtents(0);
    return "read_block { block: %d length: 9 capability: '%s' }"
        .formatted(extent.getBlock(), TextFormat.escapeBytes(extent.getCapability()))
        .replace("%", "%%");
  }

  @Test
  void batchReadNeedsACapabilityForEachRange() {
    start("raft");
    Host eve = machine(Role.USER, "eve");
    cluster.inClient(
        () -> {
          book.addUser("eve", Account.User.newBuilder().setRole("user"));
          String lookup =
              "ask { query { lookup_ranges { ranges { location { path: '/all/anns' } length: 9 } } } }";
          Extent extent = call(link(ann, "n-0", ""), lookup).getAnswer().getFiles(0).getExtents(0);
          String read =
              "read_ranges { ranges { block: %1$d length: 9 capability: '%2$s' } ranges { block: %1$d length: %3$d } }";
          String capability = TextFormat.escapeBytes(extent.getCapability());
          long block = extent.getBlock();
          int rest = (1 << 20) - 9;
          assertThat(
                  call(link(ann, "n-0", ""), read, block, capability, 9)
                      .getReadRangesReply()
                      .getMissingList())
              .containsExactly(1);
          assertThat(
                  call(link(eve, "n-0", ""), read, block, capability, rest)
                      .getReadRangesReply()
                      .getMissingList())
              .containsExactly(0, 1);
          assertThatThrownBy(() -> call(link(ann, "n-0", ""), read, block, capability, rest + 1))
              .hasMessageContaining("the limits are");
        });
  }

  @ParameterizedTest
  @ValueSource(strings = {"raft", "flash", "chain", "read"})
  void aUserIsItselfWhateverItSaysAndBlocksAreForWhoMayOpenTheirFile(String profile) {
    start(profile);
    Host eve = machine(Role.USER, "eve");
    cluster.inClient(
        () -> {
          assertThat(cluster.client.stat("/all/anns").uid()).isEqualTo(501);
          assertThat(client(ann).readAll("/all/anns")).isEqualTo(BYTES);
          assertThatThrownBy(() -> client(eve).stat("/")).hasMessageContaining("user add eve");
          book.addUser("eve", Account.User.newBuilder().setRole("user"));
          assertThatThrownBy(() -> new AccountBook(client(eve)).as("ann", 0).readAll("/all/anns"))
              .hasMessageContaining("no permission to read");
          String read = annsRead();
          String attach =
              "mutate { command { write { inode: 9 extents { block: 9 length: 1 where: 1 } } } }";
          String publish = attach.replace("write { inode: 9", "publish { to { path: '/all/eves' }");
          for (String node : SimCluster.NAMES) {
            assertThat(call(link(ann, node, ""), read).hasReadBlockReply()).isTrue();
            for (String theft :
                List.of(read, read.replaceAll("capability.*", "}"), attach, publish)) {
              assertThatThrownBy(() -> call(link(eve, node, ""), theft))
                  .hasMessageContaining("no capability");
            }
          }
        });
  }

  @ParameterizedTest
  @ValueSource(strings = {"raft", "chain", "read"})
  void aSecondAfterATokenIsRevokedNoNodeTakesItNotEvenOneThatIsCutOff(String profile) {
    start(profile);
    String apart = cluster.primary().equals("n-2") ? "n-1" : "n-2";
    Host guest = machine(Role.GUEST, "guest");
    cluster.inClientThoughSomeHalt( // as one does that a chain has left out
        () -> {
          Token token = book.addToken("ann", Instant.ofEpochMilli(Long.MAX_VALUE));
          String read = annsRead();
          List<RpcClient> links =
              SimCluster.NAMES.stream().map(node -> link(guest, node, token.text())).toList();
          for (RpcClient link : links) {
            call(link, read);
          }
          for (String node : SimCluster.NAMES) {
            cluster.network.cut(node, apart);
            cluster.network.cut(apart, node);
          }
          book.revoke(Account.KindCase.TOKEN, token.name());
          guest.clock().sleep(Duration.ofSeconds(1));
          for (RpcClient link : links) {
            assertThatThrownBy(() -> call(link, read)).isInstanceOf(IOException.class);
          }
          cluster.network.heal();
          assertThat(client(ann).readAll("/all/anns")).isEqualTo(BYTES);
        });
  }

  @Test
  void aTokenIsItsUserUntilItEndsAndAGuestIsNobody() {
    start("raft");
    Host guest = machine(Role.GUEST, "guest");
    cluster.inClient(
        () -> {
          book.addUser("rob", Account.User.newBuilder().setRole("reader"));
          Token token = book.addToken("rob", Instant.ofEpochMilli(guest.clock().millis() + 30_000));
          RpcClient rob = link(guest, "n-0", token.text());
          call(rob, "ping {}");
          assertThatThrownBy(() -> call(rob, "write_block {}"))
              .hasMessageContaining("reader 'rob' may not");
          assertThatThrownBy(() -> call(link(guest, "n-0", ""), "ping {}"))
              .hasMessageContaining("SANDSTORE_TOKEN");
          String guessed = new Token(token.name(), "0".repeat(64)).text();
          assertThatThrownBy(() -> call(link(guest, "n-0", guessed), "ping {}"))
              .hasMessageContaining("is invalid");
          guest.clock().sleep(Duration.ofSeconds(31));
          assertThatThrownBy(() -> call(rob, "ping {}")).hasMessageContaining("has expired");
        });
  }

  /** More of them than there are places, and more at a time than strangers may wait. */
  @Test
  void aFloodOfWrongLoginsKeepsNobodyOut() {
    start("raft");
    Host guest = machine(Role.GUEST, "guest");
    cluster.inClient(
        () -> {
          Token token = book.addToken("ann", Instant.ofEpochMilli(Long.MAX_VALUE));
          String guessed = new Token(token.name(), "0".repeat(64)).text();
          RpcClient before = link(guest, "n-0", token.text());
          call(before, "ping {}");
          cluster.atOnce(
              200,
              () -> {
                for (int i = 0; i < 6; i++) {
                  assertThatThrownBy(() -> call(link(guest, "n-0", guessed), "ping {}"))
                      .isInstanceOf(IOException.class);
                  call(before, "ping {}");
                }
              });
          call(link(guest, "n-0", token.text()), "ping {}");
        });
  }

  @Test
  @Tag("long")
  @Tag("scenarios")
  void aUsersOpenFileOutlastsThePrimaryAndItsCapabilities() {
    start("read");
    SandFile[] file = new SandFile[1];
    cluster.inClient(
        () -> {
          file[0] = client(ann).open("/all/anns", EnumSet.of(OpenFlag.O_RDWR), 0);
          file[0].write(ByteBuffer.wrap(BYTES));
        });
    cluster.kill(cluster.primary());
    cluster.inClient(
        () -> {
          file[0].write(ByteBuffer.wrap(BYTES));
          file[0].fsync();
          assertThat(file[0].read(ByteBuffer.allocate(10), 5)).isEqualTo(10);
        });
    cluster.world.run(Duration.ofMinutes(61).toNanos(), () -> false);
    cluster.inClient(
        () -> {
          ByteBuffer second = ByteBuffer.allocate(BYTES.length);
          while (second.hasRemaining()) {
            assertThat(file[0].read(second, BYTES.length + second.position())).isPositive();
          }
          assertThat(second.array()).isEqualTo(BYTES);
        });
  }

  @Test
  void aDoorIsShortWithAllThatItSays() {
    start("raft");
    Header.Builder request = Header.newBuilder();
    UnknownFieldSet.Builder more = UnknownFieldSet.newBuilder();
    more.mergeLengthDelimitedField(99, ByteString.copyFrom(BYTES));
    request.getDoorBuilder().setName("a").setUnknownFields(more.build());
    cluster.inClient(
        () ->
            assertThatThrownBy(
                    () ->
                        link(ann, "n-0", "").call(request, cluster.deadline(Duration.ofSeconds(5))))
                .hasMessageContaining("is too long"));
  }
}
