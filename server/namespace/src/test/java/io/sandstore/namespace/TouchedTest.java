package io.sandstore.namespace;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.wire.Allocate;
import io.sandstore.wire.Attributes;
import io.sandstore.wire.Batch;
import io.sandstore.wire.Command;
import io.sandstore.wire.CopyRange;
import io.sandstore.wire.Create;
import io.sandstore.wire.Evict;
import io.sandstore.wire.Exchange;
import io.sandstore.wire.Link;
import io.sandstore.wire.Location;
import io.sandstore.wire.Mkdir;
import io.sandstore.wire.Publish;
import io.sandstore.wire.Rename;
import io.sandstore.wire.Rmdir;
import io.sandstore.wire.SetAttributes;
import io.sandstore.wire.SetXattr;
import io.sandstore.wire.Symlink;
import io.sandstore.wire.Unlink;
import io.sandstore.wire.Write;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Leases rest on it that a command changes nothing but what is said of it before. */
class TouchedTest {

  private static final int SEEDS = 400;
  private static final int COMMANDS = 80;

  private static final String[] PATHS = {
    "/a", "/b", "/c", "/l", "/a/a", "/a/b", "/a/l", "/b/a", "/b/l", "/l/a", "/l/l", "/a/a/a",
    "/a/l/b", "/b/a/", "/"
  };

  private static final String[] TARGETS = {"a", "/b", "..", "../b", "/a/b", "l", "b/../a"};

  private final Random random = new Random(1);
  private Namespace namespace = TestNamespace.empty();
  private long index;

  private Location any() {
    return Location.newBuilder().setPath(PATHS[random.nextInt(PATHS.length)]).build();
  }

  private long inode() {
    return 1 + random.nextInt((int) namespace.state.tree.nextInode);
  }

  private Command command() {
    Command.Builder command = Command.newBuilder();
    Command.Builder made =
        switch (random.nextInt(17)) {
          case 0, 1 -> command.setMkdir(Mkdir.newBuilder().setLocation(any()));
          case 2 ->
              command.setSymlink(
                  Symlink.newBuilder()
                      .setLocation(any())
                      .setTarget(TARGETS[random.nextInt(TARGETS.length)]));
          case 3, 4 ->
              command.setCreate(
                  Create.newBuilder()
                      .setLocation(any())
                      .setTruncate(random.nextBoolean())
                      .setNoFollow(random.nextBoolean())
                      .setNoCreate(random.nextInt(4) == 0));
          case 5 -> command.setUnlink(Unlink.newBuilder().setLocation(any()));
          case 6 -> command.setRmdir(Rmdir.newBuilder().setLocation(any()));
          case 7, 8 -> command.setRename(Rename.newBuilder().setFrom(any()).setTo(any()));
          case 9 -> command.setExchange(Exchange.newBuilder().setFirst(any()).setSecond(any()));
          case 10 ->
              command.setLink(
                  Link.newBuilder().setFrom(any()).setTo(any()).setFollow(random.nextBoolean()));
          case 11 ->
              command.setSetAttributes(
                  SetAttributes.newBuilder()
                      .setLocation(any())
                      .setNoFollow(random.nextBoolean())
                      .setMode(random.nextInt(0777)));
          case 12 ->
              command.setSetXattr(
                  SetXattr.newBuilder()
                      .setLocation(any())
                      .setName("user.a")
                      .setValue(ByteString.copyFromUtf8("" + random.nextInt())));
          case 13 ->
              command.setWrite(
                  Write.newBuilder().setInode(inode()).setInlineData(ByteString.copyFromUtf8("x")));
          case 14 ->
              command.setPublish(
                  Publish.newBuilder()
                      .setTo(any())
                      .setInode(random.nextBoolean() ? 0 : inode())
                      .setData(ByteString.copyFromUtf8("y")));
          case 15 ->
              command.setCopyRange(
                  CopyRange.newBuilder().setSource(inode()).setTarget(inode()).setLength(10));
          default ->
              random.nextBoolean()
                  ? command.setAllocate(Allocate.newBuilder().setInode(inode()).setLength(9))
                  : command.setEvict(eviction());
        };
    return made.build();
  }

  private Evict eviction() {
    Evict.Builder evict = Evict.newBuilder();
    namespace
        .state
        .tree
        .dentries
        .all()
        .forEach(
            (name, id) -> {
              Attributes file = namespace.attributesOf(id);
              evict.addEntries(
                  Evict.Entry.newBuilder()
                      .setDirectory(name.parent())
                      .setName(name.name())
                      .setInode(id)
                      .setSize(file.getSize())
                      .setCtimeMs(file.getCtimeMs()));
            });
    return evict.build();
  }

  private void apply(Command command) {
    index++;
    namespace.apply(
        index,
        Batch.newBuilder().setTimeMs(1000 * index).setElapsedMs(1000).addCommands(command).build());
  }

  /** Everything that can be asked about a file with a name, and the names. */
  private record State(Map<Long, Object> files, Map<Touched.Name, Long> names) {}

  private State state() {
    Map<Long, Object> files = new HashMap<>();
    namespace
        .state
        .tree
        .inodes
        .all()
        .forEach(
            (id, inode) -> {
              if (inode.links() > 0) {
                Map<Keys.Offset, Keys.Run> runs =
                    Map.copyOf(namespace.state.extents.touching(id, 0, Long.MAX_VALUE));
                Map<String, ByteString> attributes = new HashMap<>();
                namespace
                    .state
                    .xattrs
                    .values
                    .all()
                    .forEach(
                        (key, value) -> {
                          if (key.inode() == id) {
                            attributes.put(key.name(), value);
                          }
                        });
                files.put(id, java.util.List.of(inode, runs, attributes));
              }
            });
    Map<Touched.Name, Long> names = new HashMap<>();
    namespace
        .state
        .tree
        .dentries
        .all()
        .forEach((name, id) -> names.put(new Touched.Name(name.parent(), name.name()), id));
    return new State(files, names);
  }

  private static <K, V> Set<K> changed(Map<K, V> before, Map<K, V> after, boolean added) {
    Set<K> changed = new HashSet<>();
    before.forEach(
        (key, value) -> {
          if (!Objects.equals(value, after.get(key))) {
            changed.add(key);
          }
        });
    if (added) {
      after.keySet().stream().filter(key -> !before.containsKey(key)).forEach(changed::add);
    }
    return changed;
  }

  /** As commands that are under way together are kept apart. */
  private static boolean apart(Touched one, Touched other) {
    return one.looked().stream().noneMatch(other.changed()::contains)
        && one.changed().stream()
            .noneMatch(name -> other.changed().contains(name) || other.looked().contains(name));
  }

  @Test
  void recalledLeasesDoNotRevealWhichDirectoriesExistOnTheWay() {
    for (String path : new String[] {"/mine", "/secret", "/secret/exists"}) {
      apply(Command.newBuilder().setMkdir(Mkdir.newBuilder().setLocation(at(path))).build());
    }
    Set<Set<Long>> recalled = new HashSet<>();
    for (String guess : new String[] {"exists", "missing"}) {
      Symlink.Builder link = Symlink.newBuilder().setLocation(at("/" + guess));
      link.setTarget("/secret/" + guess + "/../../mine");
      apply(Command.newBuilder().setSymlink(link).build());
      Mkdir.Builder probe = Mkdir.newBuilder().setLocation(at("/" + guess + "/new"));
      recalled.add(
          namespace.leases().touched(Command.newBuilder().setMkdir(probe).build()).inodes());
    }
    assertThat(recalled).hasSize(1);
  }

  private static Location at(String path) {
    return Location.newBuilder().setPath(path).build();
  }

  @Test
  void aCommandChangesNothingElseWhateverIsAppliedBeforeItThatHasNoNameInCommon() {
    int between = 0;
    for (int seed = 1; seed <= SEEDS; seed++) {
      random.setSeed(seed);
      namespace = TestNamespace.empty();
      for (int i = 0; i < COMMANDS; i++) {
        Command command = command();
        Touched touched = namespace.leases().touched(command);
        assertThat(touched.everything()).isFalse();
        Command other = command();
        if (apart(namespace.leases().touched(other), touched)) {
          apply(other);
          between++;
        }
        State before = state();
        apply(command);
        State after = state();
        assertThat(touched.inodes())
            .as("seed %d: %s", seed, command)
            .containsAll(changed(before.files, after.files, false));
        assertThat(touched.changed())
            .as("seed %d: %s", seed, command)
            .containsAll(changed(before.names, after.names, true));
      }
    }
    assertThat(between).isGreaterThan(SEEDS * COMMANDS / 10);
  }
}
