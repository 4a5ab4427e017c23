package io.sandstore.chaos.mixed;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.ByteString;
import io.sandstore.chaos.FinalCheck;
import io.sandstore.client.DirectoryPage;
import io.sandstore.client.FileStat;
import io.sandstore.client.SandstoreClient;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.Collections;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.SplittableRandom;
import java.util.concurrent.ExecutorCompletionService;
import java.util.function.Predicate;

/** Runs one seed's operations against the cluster and the model, from one thread. */
final class World {

  /** The test sets only modification times before this, which tells them from current ones. */
  static final Instant SET_TIMES_END = Instant.parse("2010-01-01T00:00:00Z");

  /** A path for a feature's own files, which it removes before it calls {@link #work} or ends. */
  static final String SCRATCH = Tree.ROOT + "/scratch";

  /** A name that audits and listings ignore. It sorts after all others. */
  static final String UNMODELED = "zz";

  private static final int AUDIT_PERIOD = 50;
  private static final int NESTING_MAX = 3;

  final Deployment deployment;
  final Journal journal;
  final Random random;
  final Clients clients;
  final List<Feature> features;

  Tree model = new Tree();

  /** The directory that operations stay in. They do not move or remove it. */
  String scope = Tree.ROOT;

  /** True while any change may fail with ENOSPC. */
  boolean full;

  /** True while a fault is in effect. Only one is at a time. */
  boolean faulty;

  /** Until this time, the cluster may remove directories that an eviction has emptied. */
  long pruningEndNanos = System.nanoTime();

  private final Map<Feature, Long> due = new HashMap<>();
  private final Deque<Feature> running = new ArrayDeque<>();
  private final long endNanos;
  private long step;

  World(Deployment deployment, Plan plan, Duration duration) throws Exception {
    this.deployment = deployment;
    journal = deployment.journal;
    features = plan.features();
    random = new Random(new SplittableRandom(plan.seed()).nextLong());
    clients = new Clients(deployment, random, plan.seed());
    endNanos = System.nanoTime() + duration.toNanos();
  }

  void run() throws Exception {
    model = observe(Tree.ROOT);
    new FileOperations(this).populate();
    new Reads(this).listEverywhere(Tree.ROOT);
    features.forEach(feature -> due.put(feature, random.nextLong(feature.period() / 3)));
    while (hasTime()) {
      step();
    }
    deployment.awaitHealthy();
    audit(Tree.ROOT);
    new Reads(this).listEverywhere(Tree.ROOT);
    List<String> problems = FinalCheck.problems(admin(), journal::progress);
    journal.check(problems.isEmpty(), String.join("; ", problems));
  }

  private boolean hasTime() {
    return System.nanoTime() - endNanos < 0;
  }

  /** Runs random file operations, and between them the features that are due. */
  void work(int operations) throws Exception {
    for (int i = 0; i < operations; i++) {
      step();
    }
    clients.switchTo(clients.admin);
  }

  private void step() throws Exception {
    new FileOperations(this).runOne();
    if (++step % AUDIT_PERIOD == 0) {
      audit(Tree.ROOT);
    }
    List<Feature> ready =
        features.stream()
            .filter(
                feature ->
                    due.getOrDefault(feature, 0L) <= step
                        && !running.contains(feature)
                        && feature.supports(deployment.profile())
                        && feature.isReady(this))
            .toList();
    if (!ready.isEmpty() && running.size() < NESTING_MAX && hasTime()) {
      use(Collections.min(ready, Comparator.comparing(feature -> due.getOrDefault(feature, 0L))));
    }
  }

  /** Like {@link #work}, but only at and below one directory. */
  void workIn(String directory, int operations) throws Exception {
    String outer = scope;
    scope = directory;
    work(operations);
    scope = outer;
  }

  private void use(Feature feature) throws Exception {
    clients.switchTo(clients.admin);
    journal.log("feature " + feature.name());
    journal.count(feature.name());
    running.push(feature);
    feature.run(this);
    running.pop();
    due.put(feature, step + feature.period() / 2 + random.nextInt(feature.period()));
  }

  /** Returns the number of running features. Each may depend on a part of the tree. */
  int depth() {
    return running.size();
  }

  SandstoreClient admin() {
    return deployment.admin();
  }

  Change change(Client client, String verb, String... paths) {
    return new Change(this, client, verb, List.of(paths));
  }

  <T> T pick(List<T> choices) {
    return choices.get(random.nextInt(choices.size()));
  }

  /** Returns the directories in scope, without the root. */
  List<String> directories() {
    return model.paths(scope, Entry::directory).stream()
        .filter(path -> !path.equals(Tree.ROOT))
        .toList();
  }

  /** Draws one of {@link #directories}, in proportion to the entries below it. */
  String subtree() {
    return pick(
        directories().stream().flatMap(top -> model.paths(top).stream().map(_ -> top)).toList());
  }

  ByteString bytes(int length) {
    byte[] bytes = new byte[length];
    long seed = random.nextLong();
    new Random(seed).nextBytes(bytes);
    if (seed % 2 == 0) {
      for (int i = 0; i < length; i += 2) {
        bytes[i] = 0; // For a codec to compress.
      }
    }
    return ByteString.copyFrom(bytes);
  }

  /** Compares a subtree of the cluster with the model. */
  void audit(String top) throws Exception {
    compare(observe(top), top);
  }

  /** Audits the tree after a background task that was entitled to delete some paths. */
  void auditDeletions(Predicate<String> deletable) throws Exception {
    Tree actual = observe(Tree.ROOT);
    Tree before = model;
    Tree after = before.copy();
    for (String path : before.paths(Tree.ROOT)) {
      if (!actual.has(path) && before.paths(path).stream().allMatch(deletable)) {
        after.remove(path);
      }
    }
    model = after;
    compare(actual, Tree.ROOT);
  }

  /** Reports differences from the model, which then adopts inode numbers and open values. */
  void compare(Tree actual, String top) {
    requireEqual(model, actual, top);
    model = model.copy();
    model.graft(actual, top, top, entry -> entry);
  }

  void requireEqual(Tree expected, Tree actual, String top) {
    List<String> differences = expected.differences(actual, top);
    journal.check(differences.isEmpty(), String.join("; ", differences));
  }

  /** Reads a subtree as the admin, through the Java client. */
  Tree observe(String top) throws Exception {
    clients.switchTo(clients.admin);
    journal.log("audit " + top);
    Tree actual = new Tree();
    observeInto(actual, top, admin().stat(top));
    for (Feature feature : features) {
      feature.observe(admin(), actual);
    }
    return actual;
  }

  private void observeInto(Tree actual, String path, FileStat stat) throws IOException {
    Entry entry =
        new Entry(
                stat.inode(),
                stat.isDirectory(),
                stat.isFile() ? clients.admin.read(path) : ByteString.EMPTY,
                Map.of())
            .with(Entry.MODE, Integer.toOctalString(stat.mode()))
            .with(Entry.UID, stat.uid())
            .with(Entry.GID, stat.gid())
            .with(Entry.MTIME, stat.mtime().isBefore(SET_TIMES_END) ? stat.mtimeMs() : Entry.NONE);
    for (String name : admin().xattrs(path).list()) {
      if (name.equals(Entry.NOTE) || name.equals(Entry.CACHE)) {
        entry = entry.with(name, new String(admin().xattrs(path).get(name), UTF_8));
      }
    }
    actual.put(path, entry);
    journal.progress();
    if (stat.isDirectory()) {
      for (DirectoryPage.Entry child : admin().readdir(path)) {
        if (!child.name().equals(UNMODELED)) {
          observeInto(actual, path + "/" + child.name(), child.stat());
        }
      }
    }
  }

  /** Returns true if a path exists in the cluster. */
  boolean exists(String path) throws IOException {
    try {
      admin().stat(path);
      return true;
    } catch (PosixException e) {
      if (e.errno() != Errno.ENOENT) {
        throw e;
      }
      return false;
    }
  }

  /** Runs actions on a thread each, and throws the first failure without waiting for the rest. */
  static void concurrently(List<Action> actions) throws Exception {
    var threads =
        new ExecutorCompletionService<Action>(task -> Thread.ofPlatform().daemon().start(task));
    actions.forEach(
        action ->
            threads.submit(
                () -> {
                  action.run();
                  return action;
                }));
    for (int i = 0; i < actions.size(); i++) {
      threads.take().get();
    }
  }
}
