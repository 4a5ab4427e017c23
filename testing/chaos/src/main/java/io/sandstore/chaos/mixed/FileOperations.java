package io.sandstore.chaos.mixed;

import com.google.protobuf.ByteString;
import io.sandstore.chaos.mixed.Client.InPlace.Write;
import io.sandstore.wire.Errno;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;

/** Draws the ordinary file operations that every seed runs, and predicts their effects. */
record FileOperations(World world) {

  /** Above these, an operation that would add an entry removes one, so that audits stay short. */
  private static final int FILES_MAX = 30;

  private static final int DIRECTORIES_MAX = 12;

  /** Upper bounds on both sides of the size up to which data is stored in the log. */
  private static final List<Integer> SIZES =
      List.of(20, 20, 3000, 3000, 3000, 40_000, 40_000, 250_000);

  void populate() throws Exception {
    JavaClient admin = world.clients.admin;
    for (String name : List.of("d0", "d0/d0", "d0/d1", "d1", "d1/d0", "d1/d0/d0", "d2", "d2/d1")) {
      String path = Tree.ROOT + "/" + name;
      world
          .change(admin, "mkdir", path)
          .run(
              () -> admin.mkdirShared(path),
              tree -> {
                tree.create(path, true, Actor.ADMIN);
                tree.update(path, entry -> entry.with(Entry.MODE, "777"));
              });
      put(path + "/f0");
      put(path + "/f1");
    }
  }

  void runOne() throws Exception {
    List<String> files = model().files(world.scope);
    if (files.isEmpty()) {
      put(name("f"));
      return;
    }
    String file = world.pick(files);
    String any =
        world.directories().isEmpty() || world.random.nextBoolean()
            ? file
            : world.pick(world.directories());
    Reads reads = new Reads(world);
    switch (world.random.nextInt(25)) {
      case 0, 1, 2, 3, 4 -> reads.read(world.clients.draw(Client.class, _ -> true), file);
      case 5 -> reads.list(world.clients.draw(Client.class, _ -> true), directory());
      case 6 -> reads.stat(world.clients.draw(Client.InPlace.class, _ -> true), any);
      case 7, 8, 9 -> {
        if (model().files(Tree.ROOT).size() < FILES_MAX) {
          put(name("f"));
        } else {
          remove(file);
        }
      }
      case 10 -> put(file);
      case 11, 12 -> write(file);
      case 13 -> truncate(file);
      case 14 -> remove(any);
      case 15 -> {
        if (world.directories().size() < DIRECTORIES_MAX) {
          mkdir(name("d"));
        } else {
          removeTree(world.pick(world.directories()));
        }
      }
      case 16, 17, 18 -> rename(any, name(model().get(any).directory() ? "d" : "f"));
      case 19, 20 -> chmod(any);
      case 21 -> chown(any);
      case 22 -> setNote(any);
      case 23 -> touch(file);
      default -> link(file, name("f"));
    }
  }

  private Tree model() {
    return world.model;
  }

  private String directory() {
    return world.pick(model().paths(world.scope, Entry::directory));
  }

  /** Draws a path near the top. There are few names, so they are reused often. */
  private String name(String prefix) {
    String first = directory();
    String second = directory();
    return (first.length() < second.length() ? first : second)
        + "/"
        + prefix
        + world.random.nextInt(6);
  }

  private ByteString contents() {
    return world.bytes(1 + world.random.nextInt(world.pick(SIZES)));
  }

  private void put(String path) throws Exception {
    put(world.clients.draw(Client.class, mayPut(path)), path, contents());
  }

  private Predicate<Actor> mayPut(String path) {
    Tree tree = model();
    return actor -> tree.has(path) ? tree.may(actor, path, Tree.WRITE) : tree.mayName(actor, path);
  }

  /** Creates or replaces a file, and returns true if that succeeded. */
  boolean put(Client client, String path, ByteString contents) throws Exception {
    Tree before = model();
    boolean exists = before.has(path);
    Predicate<Actor> writes = mayPut(path);
    Actor actor = client.actor();
    Change change = world.change(client, "put " + contents.size() + " bytes", path);
    boolean inPlace = client instanceof Client.InPlace;
    if (inPlace) {
      change
          .requires(writes.test(actor))
          .mayLeave(
              (intended, actual) ->
                  contents.startsWith(actual.contents())
                      && intended.written(actual.contents()).differences(actual).isEmpty());
    } else {
      change
          .requires(before.mayName(actor, path))
          .deniableIf(!writes.test(actor) || (exists && needsSnapshot(client, path)));
    }
    return change.run(
        () -> client.put(path, contents),
        tree -> {
          if (!exists) {
            tree.create(path, false, actor);
          } else if (!inPlace) {
            Entry next = before.get(path).withInode(tree.newInode());
            if (client instanceof S3Client) {
              next = next.with(Entry.NOTE, Entry.NONE);
            }
            boolean keepsOwner =
                client instanceof CliClient ? actor == Actor.ADMIN : writes.test(actor);
            if (!before.may(actor, path, Tree.READ)) {
              next = next.withAny(Entry.NOTE);
            }
            tree.put(path, keepsOwner ? next : next.withAny(Entry.MODE, Entry.UID, Entry.GID));
          }
          tree.update(path, entry -> entry.written(contents));
        });
  }

  /** Returns true if the client takes a snapshot first, and its user may be unable to. */
  private boolean needsSnapshot(Client client, String path) {
    return client instanceof McpClient && !model().mayReadAll(client.actor(), Tree.parent(path));
  }

  private void write(String path) throws Exception {
    Predicate<Actor> may = actor -> model().may(actor, path, Tree.WRITE);
    Client.InPlace client = world.clients.draw(Client.InPlace.class, may);
    ByteString old = model().get(path).contents();
    ByteString bytes = contents();
    int offset = world.random.nextBoolean() ? old.size() : world.random.nextInt(old.size() + 100);
    List<Write> writes =
        world.random.nextBoolean() ? List.of(new Write(offset, bytes)) : scatter(offset, bytes);
    int size = writes.stream().mapToInt(Write::end).reduce(old.size(), Math::max);
    byte[] result = Arrays.copyOf(old.toByteArray(), size);
    writes.forEach(write -> write.bytes().copyTo(result, write.offset()));
    String verb =
        "write %d ranges of %d bytes at %d".formatted(writes.size(), bytes.size(), offset);
    world
        .change(client, verb, path)
        .requires(may.test(client.actor()))
        .mayLeave(
            (intended, actual) ->
                isBetween(old, intended.contents(), actual.contents())
                    && intended.written(actual.contents()).differences(actual).isEmpty())
        .run(
            () -> client.write(path, writes),
            tree -> tree.update(path, entry -> entry.written(ByteString.copyFrom(result))));
  }

  /** Draws parts of a write, in any order. They may overlap and leave gaps. */
  private List<Write> scatter(int offset, ByteString bytes) {
    List<Write> writes = new ArrayList<>();
    for (int left = 2 + world.random.nextInt(30); left > 0; left--) {
      int start = world.random.nextInt(bytes.size());
      int end = Math.min(bytes.size(), start + 1 + world.random.nextInt(1 + bytes.size() / 8));
      writes.add(new Write(offset + start, bytes.substring(start, end)));
    }
    return writes;
  }

  /** Returns true if a write that was applied in part can have produced these contents. */
  static boolean isBetween(ByteString old, ByteString intended, ByteString actual) {
    return actual.size() >= old.size()
        && actual.size() <= intended.size()
        && IntStream.range(0, actual.size())
            .allMatch(
                i ->
                    actual.byteAt(i) == intended.byteAt(i)
                        || actual.byteAt(i) == (i < old.size() ? old.byteAt(i) : 0));
  }

  private void truncate(String path) throws Exception {
    ByteString old = model().get(path).contents();
    if (old.isEmpty()) {
      return;
    }
    int size = world.random.nextInt(old.size());
    update(
        Client.Posix.class,
        "truncate to " + size,
        path,
        actor -> model().may(actor, path, Tree.WRITE),
        client -> client.truncate(path, size),
        entry -> entry.written(old.substring(0, size)));
  }

  private void chmod(String path) throws Exception {
    String mode =
        world.pick(
            model().get(path).directory()
                ? List.of("777", "777", "777", "775", "755", "770", "700")
                : List.of("666", "666", "664", "644", "640", "600"));
    if (!mode.equals(model().get(path).get(Entry.MODE))) {
      update(
          Client.Posix.class,
          "chmod " + mode,
          path,
          actor -> model().owns(actor, path),
          client -> client.chmod(path, Integer.parseInt(mode, 8)),
          entry -> entry.with(Entry.MODE, mode));
    }
  }

  private void chown(String path) throws Exception {
    int uid = world.pick(Actor.ALL).uid;
    int gid = world.pick(Actor.ALL).uid;
    if (!model().get(path).get(Entry.UID).equals("" + uid)) {
      update(
          Client.Posix.class,
          "chown " + uid + ":" + gid,
          path,
          Actor.ADMIN::equals,
          client -> client.chown(path, uid, gid),
          entry ->
              (entry.has(Entry.CACHE) ? entry.withAny(Entry.CACHE) : entry)
                  .with(Entry.UID, uid)
                  .with(Entry.GID, gid));
    }
  }

  private void touch(String path) throws Exception {
    Instant time = World.SET_TIMES_END.minusSeconds(world.random.nextInt(1, 100_000_000));
    update(
        Client.Posix.class,
        "touch " + time,
        path,
        actor -> model().owns(actor, path),
        client -> client.touch(path, time),
        entry -> entry.with(Entry.MTIME, time.toEpochMilli()));
  }

  private void setNote(String path) throws Exception {
    String value = "n" + world.random.nextInt(1000);
    update(
        Client.Xattrs.class,
        "set " + Entry.NOTE + "=" + value,
        path,
        actor -> model().may(actor, path, Tree.WRITE),
        client -> client.setXattr(path, Entry.NOTE, value),
        entry -> entry.with(Entry.NOTE, value));
  }

  interface Call<T> {
    void run(T client) throws Exception;
  }

  /** Changes one inode through a random client of a type. */
  <T extends Client> void update(
      Class<T> type,
      String verb,
      String path,
      Predicate<Actor> may,
      Call<T> call,
      UnaryOperator<Entry> effect)
      throws Exception {
    T client = world.clients.draw(type, may);
    world
        .change(client, verb, path)
        .requires(may.test(client.actor()))
        .run(() -> call.run(client), tree -> tree.update(path, effect));
  }

  private void mkdir(String path) throws Exception {
    if (model().has(path)) {
      return;
    }
    Predicate<Actor> may = actor -> model().mayName(actor, path);
    Client.Names client = world.clients.draw(Client.Names.class, may);
    world
        .change(client, "mkdir", path)
        .requires(may.test(client.actor()))
        .run(() -> client.mkdir(path), tree -> tree.create(path, true, client.actor()));
  }

  private void removeTree(String top) throws Exception {
    for (String path : model().paths(top).reversed()) {
      remove(path);
    }
  }

  private void remove(String path) throws Exception {
    if (path.equals(world.scope) || model().paths(path).size() != 1) {
      return;
    }
    boolean directory = model().get(path).directory();
    Predicate<Actor> may = actor -> model().mayName(actor, path);
    Client client =
        directory
            ? world.clients.draw(Client.Names.class, may)
            : world.clients.draw(Client.class, may);
    boolean prunes = client instanceof S3Client && model().paths(Tree.parent(path)).size() == 2;
    if (prunes && world.depth() > 0) {
      return; // A running feature may need the directory.
    }
    world
        .change(client, "remove", path)
        .requires(may.test(client.actor()))
        .deniableIf(
            needsSnapshot(client, path)
                || (directory && !model().may(client.actor(), path, Tree.WRITE)))
        .run(
            directory ? () -> ((Client.Names) client).rmdir(path) : () -> client.unlink(path),
            tree -> tree.remove(path));
    if (prunes) {
      world.auditDeletions(above -> Tree.contains(above, path) && model().isPrunable(above));
    }
  }

  private void rename(String from, String to) throws Exception {
    boolean directory = model().get(from).directory();
    boolean replaces = model().has(to);
    if (Tree.contains(from, to) || (replaces && (directory || model().links(from).contains(to)))) {
      return;
    }
    boolean reparents = directory && !Tree.parent(from).equals(Tree.parent(to));
    Predicate<Actor> may =
        actor ->
            model().mayName(actor, from)
                && model().mayName(actor, to)
                && (!reparents || model().may(actor, from, Tree.WRITE));
    Client.Names client = world.clients.draw(Client.Names.class, may);
    world
        .change(client, "rename", from, to)
        .requires(may.test(client.actor()))
        .deniableIf(
            (replaces && needsSnapshot(client, to)) || !model().grantsWrite(client.actor(), from))
        .mayFailIf(replaces && client instanceof ConsoleClient, Errno.EEXIST)
        .run(() -> client.rename(from, to), tree -> tree.rename(from, to));
  }

  private void link(String existing, String name) throws Exception {
    if (model().has(name)) {
      return;
    }
    // Both names need the real inode number, because a later audit may cover only one.
    world.audit(existing);
    Predicate<Actor> may =
        actor ->
            model().may(actor, existing, Tree.READ | Tree.WRITE) && model().mayName(actor, name);
    Client.Posix client = world.clients.draw(Client.Posix.class, may);
    world
        .change(client, "link", existing, name)
        .requires(may.test(client.actor()))
        .run(() -> client.link(existing, name), tree -> tree.put(name, tree.get(existing)));
  }
}
