package io.sandstore.chaos.mixed;

import com.google.protobuf.ByteString;
import io.sandstore.client.MergeOptions;
import io.sandstore.client.Undo;
import io.sandstore.client.Workspaces;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;

/**
 * Clones a directory, changes the clone and sometimes the source, and promotes, merges or discards
 * it. In some merges, both sides have edited one text file.
 */
final class ClonesFeature implements Feature {

  private static final String CLONE = Tree.ROOT + "/clone";
  private static final String TEXT_FILE = "/text";
  private static final ByteString TEXT = ByteString.copyFromUtf8("one\ntwo\nthree\n");
  private static final ByteString SOURCE_LINE = ByteString.copyFromUtf8("from the source\n");
  private static final ByteString CLONE_LINE = ByteString.copyFromUtf8("from the clone\n");

  @Override
  public int period() {
    return 50;
  }

  @Override
  public boolean isReady(World world) {
    return !world.directories().isEmpty();
  }

  @Override
  public void run(World world) throws Exception {
    String source = world.subtree();
    boolean withText = world.random.nextBoolean() && write(world, source + TEXT_FILE, TEXT);
    Tree saved = world.model;
    Predicate<Actor> may = actor -> saved.mayReadAll(actor, source);
    Client.Copies creator =
        withText ? world.clients.admin : world.clients.draw(Client.Copies.class, may);
    Action create =
        withText
            ? () -> new Workspaces(world.admin()).create(source, CLONE, Optional.empty())
            : () -> creator.cloneTree(source, CLONE);
    Actor owner = creator.actor();
    world
        .change(creator, "clone", source, CLONE)
        .requires(may.test(owner))
        .run(create, tree -> predict(tree, source, owner));
    if (!world.model.has(CLONE)) {
      return;
    }
    world.audit(CLONE);
    world.workIn(CLONE, world.random.nextInt(3, 25));
    if (world.random.nextInt(4) == 0) {
      world.workIn(source, 3);
    }
    if (withText && canMergeText(world, source)) {
      mergeText(world, source, saved);
    } else if (world.random.nextInt(5) > 0) {
      promote(world, source, saved, owner);
    }
    while (world.model.has(CLONE)) {
      discard(world);
    }
  }

  private static void discard(World world) throws Exception {
    world.audit(CLONE);
    WayBack wayBack = new WayBack(world, CLONE, world.model);
    Undo.Mode mode = world.full ? Undo.Mode.NO_SNAPSHOT : Undo.Mode.SNAPSHOT;
    List<Undo> undos = new ArrayList<>();
    boolean discarded =
        world
            .change(world.clients.admin, "discard", CLONE)
            .run(
                () -> new Workspaces(world.admin()).discard(CLONE, 0, mode).ifPresent(undos::add),
                tree -> tree.remove(CLONE));
    if (discarded && !world.full) {
      wayBack.afterRemoval(undos.getFirst());
    }
  }

  private static void predict(Tree tree, String source, Actor owner) {
    Tree before = tree.copy();
    UnaryOperator<Entry> owned =
        entry ->
            owner == Actor.ADMIN
                ? entry
                : entry.with(Entry.UID, owner.uid).with(Entry.GID, owner.uid);
    tree.duplicate(before, source, CLONE);
    tree.graft(
        tree.copy(),
        CLONE,
        CLONE,
        entry ->
            owned.apply(
                CachesFeature.isEvictable(entry.get(Entry.CACHE))
                    ? entry.with(Entry.CACHE, Entry.NONE)
                    : entry));
    int mode = before.get(source).mode() & ~deniedBits(before, source, owned);
    tree.update(
        CLONE,
        top -> top.with(Entry.NOTE, Entry.NONE).with(Entry.MODE, Integer.toOctalString(mode)));
  }

  /**
   * Returns the bits that the top of a clone loses, so that it shows no one more than its source.
   */
  private static int deniedBits(Tree tree, String source, UnaryOperator<Entry> owned) {
    String group = owned.apply(tree.get(source)).get(Entry.GID);
    int denied = 0;
    for (String path : Tree.upFrom(Tree.parent(source))) {
      Entry above = tree.get(path);
      if ((above.mode() & 011) != 011) {
        denied |= (above.mode() & 010) != 0 && above.get(Entry.GID).equals(group) ? 007 : 077;
      }
    }
    List<String> opened =
        tree.paths(
            source,
            entry ->
                !entry.get(Entry.GID).equals(owned.apply(entry).get(Entry.GID))
                    && (entry.mode() >> 3 & ~entry.mode() & (Tree.READ | Tree.SEARCH)) != 0);
    return opened.isEmpty() ? denied : 077;
  }

  /** Adds a directory to the source, which a merge must keep. */
  private static void merge(
      World world, String source, Tree wanted, boolean hasControls, Actor owner) throws Exception {
    String added = source + "/theirs" + world.random.nextInt(1 << 20);
    if (!world
        .change(world.clients.admin, "mkdir", added)
        .run(
            () -> world.admin().mkdir(added, 0755),
            tree -> tree.create(added, true, Actor.ADMIN))) {
      return;
    }

    wanted.put(added, world.model.get(added));
    new Replacement(world, source, wanted, CLONE, owner == Actor.ADMIN)
        .run(
            world
                .change(world.clients.admin, "merge", CLONE, source)
                .mayFailIf(hasControls, Errno.EPERM),
            Actor.ADMIN,
            () -> new Workspaces(world.admin()).merge(CLONE, source, Optional.empty()));
  }

  private static boolean write(World world, String path, ByteString contents) throws Exception {
    return new FileOperations(world).put(world.clients.admin, path, contents);
  }

  /** Returns false if the random operations have changed the source, or the clone's text. */
  private static boolean canMergeText(World world, String source) throws IOException {
    Tree model = world.model;
    return !isStale(world, source)
        && Stream.of(source + TEXT_FILE, CLONE + TEXT_FILE)
            .allMatch(
                path ->
                    model.has(path)
                        && model.get(path).contents().equals(TEXT)
                        && model.links(path).size() == 1);
  }

  /** Adds a line to the text on each side, and merges it with the clone's other changes. */
  private static void mergeText(World world, String source, Tree saved) throws Exception {
    if (!write(world, source + TEXT_FILE, SOURCE_LINE.concat(TEXT))
        || !write(world, CLONE + TEXT_FILE, TEXT.concat(CLONE_LINE))) {
      return;
    }
    Tree wanted = merged(saved, world.model, source);
    wanted.update(
        source + TEXT_FILE, entry -> entry.written(SOURCE_LINE.concat(TEXT).concat(CLONE_LINE)));
    Workspaces workspaces = new Workspaces(world.admin());
    if (new Replacement(world, source, wanted, CLONE, true)
        .run(
            world
                .change(world.clients.admin, "merge text", CLONE, source)
                .mayFailIf(saved.hasControlsBelow(source), Errno.EPERM),
            Actor.ADMIN,
            () -> workspaces.merge(workspaces.plan(CLONE, MergeOptions.DEFAULT)))) {
      world.journal.count("text merge");
      world.audit(source);
    }
  }

  /** Returns the source with the clone's entries. */
  private static Tree promoted(Tree model, String source) {
    Tree wanted = new Tree();
    wanted.graft(model, CLONE, source, entry -> entry);
    wanted.put(source, model.get(source));
    return wanted;
  }

  /**
   * Returns the result of a merge into a source whose version is unchanged. A version does not
   * cover times. If the source has set a file's time, the merge may keep it, also across a rename.
   */
  static Tree merged(Tree saved, Tree model, String source) {
    Tree wanted = promoted(model, source);
    for (String file : model.files(source)) {
      Entry now = model.get(file);
      if (saved.has(file) && !saved.get(file).get(Entry.MTIME).equals(now.get(Entry.MTIME))) {
        wanted
            .paths(source, entry -> !entry.directory() && entry.contents().equals(now.contents()))
            .forEach(path -> wanted.update(path, entry -> entry.withAny(Entry.MTIME)));
      }
    }
    return wanted;
  }

  private static boolean isStale(World world, String source) throws IOException {
    Workspaces workspaces = new Workspaces(world.admin());
    return !workspaces
        .version(source)
        .equals(workspaces.origin(CLONE).orElseThrow().sourceVersion());
  }

  private static void promote(World world, String source, Tree saved, Actor owner)
      throws Exception {
    Tree model = world.model;
    Tree wanted = promoted(model, source);
    boolean stale = isStale(world, source);
    boolean changed =
        !saved.paths(source).equals(model.paths(source))
            || saved.files(source).stream()
                .anyMatch(file -> !saved.get(file).contents().equals(model.get(file).contents()));
    if (!stale && world.random.nextInt(3) == 0) {
      merge(world, source, merged(saved, model, source), saved.hasControlsBelow(source), owner);
      return;
    }
    Client.Copies client =
        world.clients.draw(Client.Copies.class, List.of(Actor.ADMIN, owner)::contains);
    boolean promoted =
        new Replacement(
                world, source, wanted, CLONE, owner == Actor.ADMIN && client.actor() == Actor.ADMIN)
            .run(
                world
                    .change(client, "promote", CLONE, source)
                    .mayFailIf(stale, Errno.ESTALE)
                    .mayFailIf(saved.hasControlsBelow(source), Errno.EPERM),
                client.actor(),
                () -> client.promote(CLONE));
    world.journal.check(!promoted || !changed, "a promotion overwrote changes in " + source);
  }
}
