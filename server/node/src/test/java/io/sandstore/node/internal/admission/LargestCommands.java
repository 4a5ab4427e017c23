package io.sandstore.node.internal.admission;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.namespace.CacheFiles;
import io.sandstore.namespace.CommandCheck;
import io.sandstore.namespace.FeatureLevel;
import io.sandstore.namespace.Namespace;
import io.sandstore.node.internal.admission.SmallHeapNode.Fixture;
import io.sandstore.wire.Command;
import java.util.List;
import java.util.function.Function;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * The most expensive forms of every type of command. A new type does not compile without one.
 *
 * <p>In a script, the last command is tested and the others prepare it. {@code TREE} and {@code
 * EXTENTS} shrink until the command is admitted.
 */
final class LargestCommands {

  /** Prepares a fixture and returns the command to test. */
  record Entry(Fixture fixture, Function<SmallHeapNode, Command> prepare) {}

  private static final String NAME = "n".repeat(250);
  private static final String COPY = "heap_bytes_max: 67108864 ";
  private static final String SCHEDULE =
      COPY + "set_schedule { directory { path: '/a' } every_ms: 10000 keep_ms: 10000 }";
  private static final String MKDIR = "mkdir { location { path: '/a' } }";
  private static final String QUOTA = "set_quota { directory { path: '/a' } files_max: 1000000 }";
  private static final String CLONE =
      COPY + "clone_tree { source { path: '/a' } target { path: '/b' } }";
  private static final String PROMOTE =
      COPY + "promote_clone { workspace { path: '/b' } source { path: '/a' } force: true }";
  private static final String SNAPSHOT =
      COPY + "create_snapshot { directory { path: '/a' } name: 's' }";
  private static final String INTO_A = "rename { from { path: 'TREE' } to { path: '/a/t' } }";
  private static final String INTO_B = "rename { from { path: 'TREE' } to { path: '/b/t' } }";
  private static final String SHORTEN = "set_attributes { inode: FILE size: EXTENTS }";
  private static final String BLOCKS = "allocate_blocks { count: 1048576 }";
  private static final String LOCK = "lock_file { inode: FILE owner: 1 }";
  private static final String REAP = "reap_orphans { unused_since_ms: 9999999999999 }";
  private static final String DISCARD = "discard_clone { workspace { path: '/b' } }";

  private LargestCommands() {}

  static List<Entry> of(Command.OpCase type) {
    return switch (type) {
      case COPY_TREE ->
          List.of(
              tree("copy_tree { location { path: 'TREE' } bytes_max: 268435456 }"),
              fragments(SHORTEN, "copy_tree { location { path: '/w' } bytes_max: 268435456 }"));
      case CREATE_SNAPSHOT -> List.of(tree(MKDIR, INTO_A, SNAPSHOT));
      case CLONE_TREE ->
          List.of(tree(MKDIR, INTO_A, CLONE), script(Fixture.DIRECTORIES, MKDIR, INTO_A, CLONE));
      case RESTORE_SNAPSHOT ->
          List.of(
              tree(
                  MKDIR,
                  SNAPSHOT,
                  INTO_A,
                  COPY + "restore_snapshot { directory { path: '/a' } name: 's' }"));
      case PROMOTE_CLONE ->
          List.of(tree(MKDIR, CLONE, INTO_A, PROMOTE), tree(MKDIR, CLONE, INTO_B, PROMOTE));
      case CONTINUE_CLONE -> List.of(new Entry(Fixture.TREE, LargestCommands::cloneStep));
      case DISCARD_CLONE -> List.of(tree(MKDIR, CLONE, INTO_B, DISCARD));
      case DELETE_TREE -> List.of(tree("delete_tree { location { path: 'TREE' } }"));
      case DELETE_SNAPSHOT ->
          small(MKDIR, SNAPSHOT, "delete_snapshot { directory { path: '/a' } name: 's' }");
      case SET_QUOTA -> List.of(tree(MKDIR, INTO_A, QUOTA));
      case ADVANCE_QUOTAS ->
          List.of(
              tree(
                  MKDIR,
                  INTO_A,
                  "set_quota { directory { path: '/a' } files_max: 1000000 in_steps: true }",
                  "advance_quotas {}"));
      case RESERVE_QUOTA ->
          small("set_quota { files_max: 1000000 }", "reserve_quota { directory: 1 }");
      case SET_SCHEDULE -> List.of(tree(MKDIR, INTO_A, SCHEDULE));
      case REMOVE_SCHEDULE ->
          small(MKDIR, SCHEDULE, "remove_schedule { directory { path: '/a' } }");
      case RUN_SCHEDULE -> small(COPY + "run_schedule { directory: 1 every_ms: 10000 }");
      case TRIGGER_SCHEDULE ->
          small(
              SCHEDULE.replace("/a", "/"),
              COPY + "trigger_schedule { directory: 1 changed { path: '/' } }");
      case RENAME -> List.of(tree(MKDIR, QUOTA, INTO_A));
      case EXCHANGE ->
          List.of(
              tree(
                  MKDIR,
                  QUOTA,
                  "mkdir { location { path: '/a/t' } }",
                  "exchange { first { path: '/a/t' } second { path: 'TREE' } }"));
      case CREATE ->
          List.of(fragments(SHORTEN, "create { location { path: '/w/file' } truncate: true }"));
      case SET_ATTRIBUTES -> List.of(fragments(SHORTEN, "set_attributes { inode: FILE size: 0 }"));
      case ALLOCATE -> List.of(fragments("allocate { inode: FILE length: EXTENTS how: PUNCH }"));
      case WRITE ->
          List.of(
              fragments(
                  BLOCKS,
                  "write { inode: FILE extents { length: EXTENTS block: 1000000 where: 7 } }"),
              repeated(
                  Fixture.EMPTY,
                  "write { inode: FILE }",
                  8192,
                  i ->
                      "write { extents { offset: %d length: 1 block: %d where: 7 } }"
                          .formatted(i, i)),
              repeated(
                  Fixture.EMPTY,
                  "write { inode: FILE }",
                  4096,
                  i ->
                      ("write { extents { length: 2 block: %d where: 7"
                              + " ranges { offset: %d length: 1 } ranges { offset: %d length: 1 } } }")
                          .formatted(i, 4 * i, 4 * i + 2)));
      case COPY_RANGE ->
          List.of(
              fragments(
                  "copy_range { source: FILE target: FILE target_offset: 1000000 length: EXTENTS }"),
              fragments(
                  "set_attributes { inode: FILE size: 2000000 }",
                  "copy_range { source: FILE source_offset: 1000000 target: FILE length: EXTENTS }"));
      case COMPOUND ->
          List.of(
              fragments(SHORTEN, "compound { steps { set_attributes { inode: FILE size: 0 } } }"),
              repeated(
                  Fixture.EMPTY,
                  "compound { atomic: true }",
                  1024,
                  i ->
                      "compound { steps { publish { to { path: '/%d' } data: 'x' %s } } }"
                          .formatted(i, xattrs())));
      case UNLINK -> List.of(fragments("unlink { location { path: '/w/file' } }"));
      case REAP_ORPHANS ->
          List.of(
              fragments("unlink { location { path: '/w/file' } }", REAP),
              new Entry(Fixture.EMPTY, LargestCommands::reapAttributes));
      case RETAIN_ORPHANS -> List.of(new Entry(Fixture.EMPTY, LargestCommands::retain));
      case EVICT -> List.of(new Entry(Fixture.TREE, LargestCommands::evict));
      case MERGE ->
          List.of(
              repeated(
                  Fixture.FRAGMENTS,
                  "merge { inode: FILE block: 1000000 where: 7 }",
                  Namespace.MERGE_PIECES_MAX,
                  i ->
                      "merge { length: %d pieces { offset: %d length: 1 block: %d } }"
                          .formatted(i, i - 1, i)));
      case COMPACT ->
          List.of(
              repeated(
                  Fixture.FRAGMENTS,
                  "compact { block: 1000000 length: 1 where: 7 }",
                  Namespace.COMPACT_MOVES_MAX,
                  i ->
                      "compact { moves { inode: FILE offset: %d length: 1 old_block: %d } }"
                          .formatted(i - 1, i)));
      case ADD_HOLDER ->
          List.of(
              repeated(
                  Fixture.FRAGMENTS,
                  "add_holder { member: 4 }",
                  4096,
                  i -> "add_holder { blocks: " + i + " }"));
      case RECORD_LOSS ->
          List.of(
              repeated(
                  Fixture.FRAGMENTS,
                  "record_loss { where: 7 }",
                  4096,
                  i -> "record_loss { blocks: " + i + " }"));
      case MOVE_HOLDER ->
          List.of(
              repeated(
                  Fixture.FRAGMENTS,
                  "move_holder { source: 1 target: 4 }",
                  4096,
                  i -> "move_holder { blocks: " + i + " }"));
      case PUBLISH ->
          small(
              "publish { to { path: 'NAME' } data: '%s' %s }"
                  .formatted("x".repeat(Namespace.INLINE_BYTES_MAX), xattrs()));
      case SET_XATTR ->
          small(
              "set_xattr { inode: FILE name: 'user.NAME' value: '%s' }"
                  .formatted("x".repeat(64 << 10)));
      case SYMLINK ->
          small("symlink { location { path: 'NAME' } target: '%s' }".formatted("x".repeat(4095)));
      case MKDIR -> small("mkdir { location { path: 'NAME' } implicit: true }");
      case RMDIR -> small(MKDIR, "rmdir { location { path: '/a' } }");
      case LINK -> small("link { inode: FILE to { path: 'NAME' } }");
      case MAKE_NODE -> small("make_node { location { path: 'NAME' } type: FIFO }");
      case CREATE_UNNAMED -> small("create_unnamed { directory { path: '/w' } }");
      case SET_ACCOUNT ->
          small(
              "set_account { account { name: 'u' user { role: 'user' capability_key: '%s' %s } } }"
                  .formatted("k".repeat(32), "trees { directory: 2 } ".repeat(32)));
      case LOCK_FILE -> small(LOCK);
      case CANCEL_LOCK ->
          small(
              LOCK,
              "lock_file { inode: FILE owner: 2 how: WAIT ticket: 1 }",
              "cancel_lock { inode: FILE owner: 2 ticket: 1 }");
      case DELEGATE_LOCKS -> small(LOCK, "delegate_locks { inode: FILE }");
      case RETURN_LOCKS ->
          small(
              "delegate_locks { inode: FILE }",
              "return_locks { inode: FILE %s }".formatted("locks { owner: 1 } ".repeat(32)));
      case EXPIRE_LOCKS -> small(LOCK, "expire_locks { unused_since_ms: 9999999999999 }");
      case EXPIRE_SESSIONS -> small(LOCK, "expire_sessions { unused_since_ms: 9999999999999 }");
      case OPEN_SESSION -> small("open_session { nonce: 2 }");
      case KEEP_SESSION -> small("keep_session {}");
      case CLOSE_SESSION -> small(LOCK, "close_session { session: 1 nonce: 1 }");
      case RESERVE_INODES -> small("reserve_inodes { count: 4096 }");
      case ALLOCATE_BLOCKS -> small(BLOCKS);
      case RAISE_BLOCK_FLOOR -> small(BLOCKS, "raise_block_floor { floor: 1000000 }");
      case RAISE_LEVEL ->
          small(
              "raise_level { level: %d members: [1, 2, 3, 4] }"
                  .formatted(FeatureLevel.newest().number()));
      case OP_NOT_SET -> List.of();
    };
  }

  private static List<Entry> small(String... script) {
    return List.of(script(Fixture.EMPTY, script));
  }

  private static Entry tree(String... script) {
    return script(Fixture.TREE, script);
  }

  private static Entry fragments(String... script) {
    return script(Fixture.FRAGMENTS, script);
  }

  private static Entry script(Fixture fixture, String... script) {
    return new Entry(
        fixture,
        node -> {
          for (int i = 0; i < script.length - 1; i++) {
            node.ok(expand(node, script[i]));
          }
          if (node.namespace.unwrittenBytes() > 8 << 20) {
            node.checkpoint();
          }
          return SmallHeapNode.parse(expand(node, script[script.length - 1]));
        });
  }

  private static String expand(SmallHeapNode node, String text) {
    return text.replace("TREE", node.tree())
        .replace("EXTENTS", Integer.toString(node.extents()))
        .replace("FILE", Long.toString(SmallHeapNode.FILE))
        .replace("NAME", NAME);
  }

  /** Merges parts into a command, and checks that one more would be invalid. */
  private static Entry repeated(
      Fixture fixture, String start, int count, IntFunction<String> part) {
    return new Entry(
        fixture,
        node -> {
          node.ok(BLOCKS);
          Command.Builder command = SmallHeapNode.parse(expand(node, start)).toBuilder();
          for (int i = 1; i <= count; i++) {
            command.mergeFrom(SmallHeapNode.parse(expand(node, part.apply(i))));
          }
          Command largest = command.build();
          command.mergeFrom(SmallHeapNode.parse(expand(node, part.apply(count + 1))));
          assertThat(CommandCheck.fault(command.build())).isPresent();
          return largest;
        });
  }

  private static String xattrs() {
    return IntStream.range(0, 16)
        .mapToObj(i -> "xattrs { name: 'user." + i + "' } ")
        .collect(Collectors.joining());
  }

  private static Command reapAttributes(SmallHeapNode node) {
    Command replace = SmallHeapNode.parse("publish { to { path: '/f' } " + xattrs() + " }");
    for (int i = 0; i <= 4096; i++) {
      node.ok(replace);
    }
    node.checkpoint();
    return SmallHeapNode.parse(REAP);
  }

  private static Command cloneStep(SmallHeapNode node) {
    String start = "clone_tree { source { path: '/tree' } target { path: '/b' } in_steps: true }";
    long root = node.ok(SmallHeapNode.parse(COPY + start)).getValue();
    return SmallHeapNode.parse("continue_clone { root: " + root + " }");
  }

  private static Command retain(SmallHeapNode node) {
    Command create = SmallHeapNode.parse("create_unnamed { directory { path: '/w' } }");
    Command.Builder command = Command.newBuilder();
    for (int i = 0; i < 4096; i++) {
      command.getRetainOrphansBuilder().addInodes(node.ok(create).getAttributes().getInode());
    }
    node.checkpoint();
    return command.build();
  }

  private static Command evict(SmallHeapNode node) {
    node.ok("set_xattr { location { path: '/tree' } name: '" + CacheFiles.MARK + "' }");
    Command.Builder command = Command.newBuilder();
    node
        .namespace
        .cacheFiles(CacheFiles.Position.BEGIN, 2 * CommandCheck.EVICTED_MAX)
        .files()
        .stream()
        .limit(CommandCheck.EVICTED_MAX)
        .forEach(file -> command.getEvictBuilder().addEntries(file.entry(false)));
    return command.build();
  }
}
