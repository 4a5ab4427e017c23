package io.sandstore.namespace;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.TextFormat;
import io.sandstore.namespace.internal.snapshot.TreeSync;
import io.sandstore.namespace.internal.state.Access;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.Usage;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Batch;
import io.sandstore.wire.Command;
import io.sandstore.wire.Credentials;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Fault;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.PathDifference;
import io.sandstore.wire.Query;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;

/** A namespace with shorthands for the commands on trees and quotas. */
final class TestTrees {
  private final TestNamespace store;
  private final ConcurrentScan scan;
  final Namespace namespace;
  final NamespaceState state;
  final List<Batch> log;

  TestTrees() {
    this(FeatureLevel.newest());
  }

  TestTrees(FeatureLevel level) {
    store = new TestNamespace(level);
    namespace = store.namespace;
    state = namespace.state;
    log = store.log;
    scan = new ConcurrentScan(namespace);
  }

  static Command command(String text, Object... values) {
    try {
      Command command = TextFormat.parse(text.formatted(values), Command.class);
      return TreeCommands.hasHeapLimit(command)
          ? command.toBuilder().setHeapBytesMax(TreeSync.HEAP_BYTES_MAX).build()
          : command;
    } catch (TextFormat.ParseException e) {
      throw new IllegalArgumentException(e);
    }
  }

  static Query query(String text, Object... values) {
    try {
      return TextFormat.parse(text.formatted(values), Query.class);
    } catch (TextFormat.ParseException e) {
      throw new IllegalArgumentException(e);
    }
  }

  static Command mkdir(String path) {
    return command("mkdir { location { path: '%s' } mode: 0777 }", path);
  }

  static Command rmdir(String path) {
    return command("rmdir { location { path: '%s' } }", path);
  }

  static Command put(String path, String data) {
    return command("publish { to { path: '%s' } data: '%s' mode: 0644 }", path, data);
  }

  static Command unlink(String path) {
    return command("unlink { location { path: '%s' } }", path);
  }

  static Command rename(String from, String to) {
    return command("rename { from { path: '%s' } to { path: '%s' } }", from, to);
  }

  static Command link(String from, String to) {
    return command("link { from { path: '%s' } to { path: '%s' } }", from, to);
  }

  static Command set(String path, String attributes) {
    return command("set_attributes { location { path: '%s' } %s }", path, attributes);
  }

  static Command xattr(String path, String name, String value) {
    return command(
        "set_xattr { location { path: '%s' } name: '%s' value: '%s' }", path, name, value);
  }

  static Command snapshot(String path, String name) {
    return command("create_snapshot { directory { path: '%s' } name: '%s' }", path, name);
  }

  static Command restore(String path, String name) {
    return command("restore_snapshot { directory { path: '%s' } name: '%s' }", path, name);
  }

  static Command deleteSnapshot(String path, String name) {
    return command("delete_snapshot { directory { path: '%s' } name: '%s' }", path, name);
  }

  static Command cloneOf(String source, String target) {
    return command("clone_tree { source { path: '%s' } target { path: '%s' } }", source, target);
  }

  static Command promote(String clone, String source, boolean force) {
    return command(
        "promote_clone { workspace { path: '%s' } source { path: '%s' } force: %s }",
        clone, source, force);
  }

  static Command discard(String path) {
    return command("discard_clone { workspace { path: '%s' } }", path);
  }

  static Command deleteTree(String path) {
    return command("delete_tree { location { path: '%s' } }", path);
  }

  static Command quota(String path, long bytes, long files) {
    return command(
        "set_quota { directory { path: '%s' } bytes_max: %d files_max: %d }", path, bytes, files);
  }

  static Command userQuota(int uid, long bytes, long files) {
    return command("set_quota { uid: %d bytes_max: %d files_max: %d }", uid, bytes, files);
  }

  static Command as(int uid, Command command) {
    return command.toBuilder()
        .setCredentials(Credentials.newBuilder().setUid(uid).setGid(uid))
        .build();
  }

  static Command as(String user, Command command) {
    return command.toBuilder()
        .setCredentials(Credentials.newBuilder().setUser(user).setItself(true))
        .build();
  }

  /** Adds a user who may write in one directory and reach nothing else. */
  void addUser(String name, int uid, String tree) {
    ok(
        command(
            "set_account { account { name: '%s' user { role: 'user' uid: %d capability_key: '%s' trees { directory: %d writes: true } } } }",
            name, uid, "k".repeat(32), inode(tree).id()));
  }

  Outcome apply(Command command) {
    Outcome outcome = store.apply(command.toBuilder());
    scan.after(log.getLast());
    return outcome;
  }

  void ok(Command... commands) {
    fails(Errno.OK, commands);
  }

  void fails(Errno errno, Command... commands) {
    for (Command command : commands) {
      Outcome outcome = apply(command);
      Fault fault = outcome.hasStepFault() ? outcome.getStepFault() : outcome.getFault();
      assertThat(fault.getErrno()).as("%s: %s", command, fault).isEqualTo(errno);
    }
  }

  Inode inode(String path) {
    return state.tree.find(TestNamespace.at(path), false, Access.unchecked());
  }

  /** Describes where a file's bytes are stored, regardless of how its extents are split. */
  static String layout(NamespaceState state, long inode) {
    TreeMap<Long, Keys.Run> joined = new TreeMap<>();
    for (var extent : state.extents.of(inode).entrySet()) {
      long offset = extent.getKey().offset();
      Keys.Run run = extent.getValue();
      var last = joined.lastEntry();
      int length = last == null ? 0 : last.getValue().length();
      if (last != null
          && last.getKey() + length == offset
          && last.getValue().from(length).equals(run.cut(0))) {
        joined.put(last.getKey(), last.getValue().cut(length + run.length()));
      } else {
        joined.put(offset, run);
      }
    }
    return joined.toString();
  }

  Usage usage(String path) {
    return state.quotas.usage(inode(path).project());
  }

  void reap() {
    while (!state.orphans.live.isEmpty() || state.history.needsTrim()) {
      ok(
          command(
              "reap_orphans { unused_since_ms: %d snapshots: %s }",
              namespace.ageMs() + 1, state.history.needsTrim()));
    }
  }

  List<PathDifference> diff(String before, String now) {
    List<PathDifference> all = new ArrayList<>();
    Answer page = Answer.getDefaultInstance();
    do {
      page =
          namespace.ask(
              query(
                  "diff_trees { before { path: '%s' } now { path: '%s' } after: '%s' }",
                  before, now, page.getTarget()));
      assertThat(page.getFault().getMessage()).isEmpty();
      all.addAll(page.getDifferencesList());
    } while (page.getMore());
    return all;
  }
}
