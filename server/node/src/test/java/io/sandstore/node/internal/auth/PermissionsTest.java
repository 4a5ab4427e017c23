package io.sandstore.node.internal.auth;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Message;
import io.sandstore.host.Subject.Role;
import io.sandstore.rpc.Caller;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Ask;
import io.sandstore.wire.Command;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Header;
import io.sandstore.wire.LockFile;
import io.sandstore.wire.Mutate;
import io.sandstore.wire.Query;
import io.sandstore.wire.ReadBlock;
import io.sandstore.wire.RetainOrphans;
import io.sandstore.wire.StatusRequest;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

/** Who may ask what, row by row: whoever adds a request to the protocol adds its row here. */
class PermissionsTest {

  private static final Caller NODE = new Caller.Node("sandstore-1");
  private static final Caller ADMIN = new Caller.Client(Role.ADMIN, "ann");
  private static final Caller ADMINS_TOOL = new Caller.Operator(Role.ADMIN, "ann");
  private static final Caller OPERATOR = new Caller.Client(Role.OPERATOR, "olga");
  private static final Caller OPERATORS_TOOL = new Caller.Operator(Role.OPERATOR, "olga");
  private static final Caller USER = new Caller.Client(Role.USER, "uma");
  private static final Caller READER = new Caller.Client(Role.READER, "rob");

  /** Before it is known whose its token is; then it is one of the others. */
  private static final Caller GUEST = new Caller.Guest("token", true);

  /** In the order of the table's columns. */
  private static final List<Caller> CALLERS =
      List.of(NODE, ADMIN, ADMINS_TOOL, OPERATOR, OPERATORS_TOOL, USER, READER, GUEST);

  /** What the header has that is no request stands in the last rows. */
  private static final String TABLE =
      """
                                 node  admin  +tool  operator  +tool  user  reader  guest
      ping                        x      x      x       x        x     x      x      -
      status_request              x      x      x       x        x     x      x      -
      step_aside                  -      -      x       -        x     -      -      -
      begin_anew                  -      -      x       -        -     -      -      -
      change_members              -      -      x       -        -     -      -      -
      change_disk                 -      -      x       -        -     -      -      -
      finalize_upgrade            -      -      x       -        -     -      -      -
      check_node                  x      x      x       -        -     -      -      -
      read_block                  x      x      x       -        -     x      x      -
      read_ranges                 x      x      x       -        -     x      x      -
      write_block                 x      x      x       -        -     x      -      -
      keep_leases                 x      x      x       -        -     x      x      -
      door                        x      x      x       -        -     x      x      -

      ask.lookup                  x      x      x       -        -     x      x      -
      ask.lookup_ranges           x      x      x       -        -     x      x      -
      ask.read_directory          x      x      x       -        -     x      x      -
      ask.layout                  x      x      x       -        -     x      x      -
      ask.read_link               x      x      x       -        -     x      x      -
      ask.stat_fs                 x      x      x       -        -     x      x      -
      ask.get_xattr               x      x      x       -        -     x      x      -
      ask.list_xattrs             x      x      x       -        -     x      x      -
      ask.access                  x      x      x       -        -     x      x      -
      ask.get_lock                x      x      x       -        -     x      x      -
      ask.list_schedules          x      x      x       -        -     x      x      -
      ask.get_held_space          x      x      x       -        -     x      x      -
      ask.get_grants              x      x      x       -        -     x      x      -
      ask.inspect                 x      x      x       -        -     -      -      -
      ask.watch                   x      x      x       -        -     x      x      -
      ask.list_snapshots          x      x      x       -        -     x      x      -
      ask.read_tree               x      x      x       -        -     x      x      -
      ask.check_deletion          x      x      x       -        -     x      x      -
      ask.describe_tree           x      x      x       -        -     x      x      -
      ask.diff_trees              x      x      x       -        -     x      x      -
      ask.list_clone_changes      x      x      x       -        -     x      x      -
      ask.list_quotas             x      x      x       -        -     x      x      -

      mutate.open_session         x      x      x       -        -     x      x      -
      mutate.keep_session         x      x      x       -        -     x      x      -
      mutate.close_session        x      x      x       -        -     x      x      -
      mutate.retain_orphans       x      x      x       -        -     x      x      -
      mutate.cancel_lock          x      x      x       -        -     x      x      -
      mutate.lock_file            x      x      x       -        -     x      -      -
      mutate.delegate_locks       x      x      x       -        -     x      -      -
      mutate.return_locks         x      x      x       -        -     x      x      -
      mutate.create               x      x      x       -        -     x      -      -
      mutate.mkdir                x      x      x       -        -     x      -      -
      mutate.symlink              x      x      x       -        -     x      -      -
      mutate.unlink               x      x      x       -        -     x      -      -
      mutate.rmdir                x      x      x       -        -     x      -      -
      mutate.rename               x      x      x       -        -     x      -      -
      mutate.link                 x      x      x       -        -     x      -      -
      mutate.make_node            x      x      x       -        -     x      -      -
      mutate.set_attributes       x      x      x       -        -     x      -      -
      mutate.set_xattr            x      x      x       -        -     x      -      -
      mutate.write                x      x      x       -        -     x      -      -
      mutate.allocate             x      x      x       -        -     x      -      -
      mutate.exchange             x      x      x       -        -     x      -      -
      mutate.create_unnamed       x      x      x       -        -     x      -      -
      mutate.publish              x      x      x       -        -     x      -      -
      mutate.copy_range           x      x      x       -        -     x      -      -
      mutate.compound             x      x      x       -        -     x      -      -
      mutate.set_schedule         x      x      x       -        -     x      -      -
      mutate.remove_schedule      x      x      x       -        -     x      -      -
      mutate.trigger_schedule     x      x      x       -        -     x      -      -
      mutate.reserve_inodes       x      x      x       -        -     x      -      -
      mutate.create_snapshot      x      x      x       -        -     x      -      -
      mutate.delete_snapshot      x      x      x       -        -     x      -      -
      mutate.restore_snapshot     x      x      x       -        -     x      -      -
      mutate.clone_tree           x      x      x       -        -     x      -      -
      mutate.promote_clone        x      x      x       -        -     x      -      -
      mutate.discard_clone        x      x      x       -        -     x      -      -
      mutate.delete_tree          x      x      x       -        -     x      -      -
      mutate.continue_clone       x      x      x       -        -     x      -      -
      mutate.copy_tree            x      x      x       -        -     -      -      -
      mutate.set_account          x      x      x       -        -     -      -      -
      mutate.reserve_quota        x      x      x       -        -     x      -      -
      mutate.advance_quotas       x      x      x       -        -     -      -      -
      mutate.set_quota            x      x      x       -        -     -      -      -
      ask.get_accounts            x      x      x       -        -     -      -      -

      mutate.allocate_blocks      x      -      -       -        -     -      -      -
      mutate.raise_block_floor    x      -      -       -        -     -      -      -
      mutate.move_holder          x      -      -       -        -     -      -      -
      mutate.record_loss          x      -      -       -        -     -      -      -
      mutate.add_holder           x      -      -       -        -     -      -      -
      mutate.expire_sessions      x      -      -       -        -     -      -      -
      mutate.expire_locks         x      -      -       -        -     -      -      -
      mutate.reap_orphans         x      -      -       -        -     -      -      -
      mutate.run_schedule         x      -      -       -        -     -      -      -
      mutate.evict                x      -      -       -        -     -      -      -
      mutate.merge                x      -      -       -        -     -      -      -
      mutate.compact              x      -      -       -        -     -      -      -
      mutate.raise_level          x      -      -       -        -     -      -      -
      block_call                  x      -      -       -        -     -      -      -
      log_call                    x      -      -       -        -     -      -      -
      probe                       x      -      -       -        -     -      -      -
      adopt                       x      -      -       -        -     -      -      -
      join                        x      -      -       -        -     -      -      -
      cache_use                   x      -      -       -        -     -      -      -
      make_room                   x      -      -       -        -     -      -      -

      log_cast                    -      -      -       -        -     -      -      -
      hello                       -      -      -       -        -     -      -      -
      hello_reply                 -      -      -       -        -     -      -      -
      fault                       -      -      -       -        -     -      -      -
      outcome                     -      -      -       -        -     -      -      -
      answer                      -      -      -       -        -     -      -      -
      write_block_reply           -      -      -       -        -     -      -      -
      read_block_reply            -      -      -       -        -     -      -      -
      read_ranges_reply           -      -      -       -        -     -      -      -
      check_node_reply            -      -      -       -        -     -      -      -
      node_status                 -      -      -       -        -     -      -      -
      cluster_status              -      -      -       -        -     -      -      -
      done                        -      -      -       -        -     -      -      -
      probe_reply                 -      -      -       -        -     -      -      -
      keep_leases_reply           -      -      -       -        -     -      -      -
      """;

  /** By name, who may ask it. */
  private static Map<String, List<Caller>> table() {
    Map<String, List<Caller>> rows = new LinkedHashMap<>();
    for (String line : TABLE.lines().skip(1).filter(line -> !line.isBlank()).toList()) {
      List<String> words = Arrays.asList(line.strip().split(" +"));
      assertThat(words).as(line).hasSize(CALLERS.size() + 1);
      List<Caller> permitted = new ArrayList<>();
      for (int i = 0; i < CALLERS.size(); i++) {
        if (words.get(i + 1).equals("x")) {
          permitted.add(CALLERS.get(i));
        }
      }
      assertThat(rows.put(words.getFirst(), permitted)).as(line).isNull();
    }
    return rows;
  }

  private static Message.Builder with(Message.Builder message, FieldDescriptor field) {
    return message.setField(
        field,
        field.getJavaType() == FieldDescriptor.JavaType.MESSAGE
            ? message.newBuilderForField(field).build()
            : field.getDefaultValue());
  }

  private static List<FieldDescriptor> choices(Descriptor message) {
    assertThat(message.getRealOneofs()).hasSize(1);
    return message.getRealOneofs().getFirst().getFields();
  }

  /** Every frame that the protocol has, empty, and every command and query. */
  private static Map<String, Header> requests() {
    Map<String, Header> all = new TreeMap<>();
    for (FieldDescriptor body : choices(Header.getDescriptor())) {
      all.put(body.getName(), (Header) with(Header.newBuilder(), body).build());
    }
    all.remove("mutate");
    for (FieldDescriptor op : choices(Command.getDescriptor())) {
      Command command = (Command) with(Command.newBuilder(), op).build();
      all.put("mutate." + op.getName(), mutate(command));
    }
    all.remove("ask");
    for (FieldDescriptor op : choices(Query.getDescriptor())) {
      Query query = (Query) with(Query.newBuilder(), op).build();
      all.put(
          "ask." + op.getName(),
          Header.newBuilder().setAsk(Ask.newBuilder().setQuery(query)).build());
    }
    return all;
  }

  private static Header mutate(Command command) {
    return Header.newBuilder().setMutate(Mutate.newBuilder().setCommand(command)).build();
  }

  private static void assertPermitted(Header request, List<Caller> permitted) {
    for (Caller caller : CALLERS) {
      if (permitted.contains(caller)) {
        assertThatCode(() -> Permissions.check(caller, request))
            .as(caller + " asks " + request)
            .doesNotThrowAnyException();
      } else {
        assertThatThrownBy(() -> Permissions.check(caller, request))
            .as(caller + " asks " + request)
            .isInstanceOfSatisfying(
                PosixException.class,
                e ->
                    assertThat(e.errno())
                        .isEqualTo(permitted.isEmpty() ? Errno.EPROTO : Errno.EACCES));
      }
    }
  }

  @Test
  void everyRequestHasARowAndEachRowHolds() {
    Map<String, Header> requests = requests();
    Map<String, List<Caller>> table = table();
    assertThat(table.keySet()).containsExactlyInAnyOrderElementsOf(requests.keySet());
    table.forEach((name, permitted) -> assertPermitted(requests.get(name), permitted));
    assertPermitted(Header.getDefaultInstance(), List.of());
  }

  @Test
  void settingsOfANodeAreHiddenFromUsersAndReaders() {
    assertPermitted(
        Header.newBuilder().setStatusRequest(StatusRequest.newBuilder().setSettings(true)).build(),
        List.of(NODE, ADMIN, ADMINS_TOOL, OPERATOR, OPERATORS_TOOL));
  }

  @Test
  void metricsInAStatusAreHiddenFromUsersAndReaders() {
    assertPermitted(
        Header.newBuilder().setStatusRequest(StatusRequest.newBuilder().setMetrics(true)).build(),
        List.of(NODE, ADMIN, ADMINS_TOOL, OPERATOR, OPERATORS_TOOL));
  }

  @Test
  void aRefusalSaysWhoMay() {
    assertThatThrownBy(() -> Permissions.check(READER, requests().get("mutate.create")))
        .hasMessage("reader 'rob' may not request 'create': allowed roles are node, admin, user");
  }

  @Test
  void whatIsPassedOnOrReadFromOneDiskIsOfNodes() {
    List<Caller> nodes = List.of(NODE);
    assertPermitted(
        Header.newBuilder().setMutate(Mutate.newBuilder().setForwarded(true)).build(), nodes);
    assertPermitted(Header.newBuilder().setAsk(Ask.newBuilder().setForwarded(true)).build(), nodes);
    assertPermitted(
        Header.newBuilder().setReadBlock(ReadBlock.newBuilder().setLocal(true)).build(), nodes);
  }

  /** Who reads a file may keep others from changing it meanwhile, and no reader from reading it. */
  @Test
  void aReaderLocksAndKeepsWhatAReaderMay() throws Exception {
    for (LockFile.How how : Set.of(LockFile.How.TRY, LockFile.How.WAIT)) {
      LockFile.Builder lock = LockFile.newBuilder().setHow(how);
      Permissions.check(
          READER, mutate(Command.newBuilder().setLockFile(lock.setShared(true)).build()));
      Header alone = mutate(Command.newBuilder().setLockFile(lock.setShared(false)).build());
      assertThatThrownBy(() -> Permissions.check(READER, alone)).hasMessageContaining("lock_file");
    }
    Header blocks =
        mutate(
            Command.newBuilder()
                .setRetainOrphans(RetainOrphans.newBuilder().setLowestBlock(1))
                .build());
    assertThatThrownBy(() -> Permissions.check(READER, blocks)).hasMessageContaining("retain");
  }

  @Test
  void whoAsksIsSaidInACommandByNobody() {
    Command.Builder command = Command.newBuilder();
    command.getCredentialsBuilder().setUid(5);
    assertThatThrownBy(() -> Permissions.check(NODE, mutate(command.build())))
        .hasMessageContaining("not in the command");
  }

  @Test
  void aLogThatIsNotHereIsRefusedToEverybody() {
    for (Header request : requests().values()) {
      for (Caller caller : CALLERS) {
        assertThatThrownBy(() -> Permissions.check(caller, request.toBuilder().setLog(1).build()))
            .isInstanceOf(PosixException.class);
      }
    }
  }

  @Test
  void secretsOfAccountsAreToldToNodesOnly() {
    Header.Builder request = Header.newBuilder();
    request.getAskBuilder().getQueryBuilder().getGetAccountsBuilder().setSecrets(true);
    assertPermitted(request.build(), List.of(NODE));
  }
}
