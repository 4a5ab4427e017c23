package io.sandstore.chaos.mixed;

import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.time.Duration;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.function.BiPredicate;
import java.util.function.Consumer;

/** One call that changes the tree, and the outcomes that the model allows for it. */
final class Change {

  /** Time for a request that got no response to take effect. */
  private static final Duration SETTLE = Duration.ofSeconds(5);

  private final World world;
  private final Client client;
  private final String text;
  private final List<String> paths;
  private final Set<Errno> errors = EnumSet.noneOf(Errno.class);
  private boolean permitted = true;
  private boolean deniable;
  private boolean atomic = true;
  private BiPredicate<Entry, Entry> partial = (_, _) -> false;

  Change(World world, Client client, String verb, List<String> paths) {
    this.world = world;
    this.client = client;
    this.paths = paths;
    this.text = client.label() + ": " + verb + " " + String.join(" ", paths);
  }

  /** The call must be denied unless the condition holds. */
  Change requires(boolean condition) {
    permitted &= condition;
    return this;
  }

  /** If the condition holds, a user may need more permissions than the model knows. */
  Change deniableIf(boolean condition) {
    deniable |= condition && client.actor() != Actor.ADMIN;
    return this;
  }

  Change mayFailIf(boolean condition, Errno errno) {
    if (condition) {
      errors.add(errno);
    }
    return this;
  }

  /** The call is not atomic. After a failure, the test gets the intended and the actual entry. */
  Change mayLeave(BiPredicate<Entry, Entry> test) {
    partial = test;
    atomic = false;
    return this;
  }

  /** Makes the call, and returns true if it succeeded. Its effect is then in the model. */
  boolean run(Action call, Consumer<Tree> effect) throws Exception {
    world.clients.switchTo(client);
    Journal journal = world.journal;
    journal.log(text);
    Tree before = world.model;
    Tree after = before.copy();
    effect.accept(after);
    try {
      call.run();
    } catch (PosixException e) {
      journal.log("  " + e.errno() + ": " + e.getMessage());
      journal.count(e.errno().name());
      if (!Errors.isDenial(e) || (permitted && !deniable)) {
        reconcile(e, after);
      }
      return false;
    }
    journal.count(client.kind());
    journal.check(permitted, text + " succeeded without permission");
    world.model = after;
    world.features.forEach(feature -> feature.check(before, after, journal));
    List<String> open =
        after.paths(Tree.ROOT, entry -> entry.attributes().containsValue(Entry.ANY));
    if (!open.isEmpty()) {
      world.audit(
          open.size() == 1 && !after.get(open.getFirst()).directory()
              ? open.getFirst()
              : Tree.ROOT);
    }
    return true;
  }

  private boolean isExplained(Errno errno) {
    if (errno == Errno.EINVAL && client instanceof S3Client) {
      // The workspace routes have one code for these.
      return isExplained(Errno.ENOSPC) || isExplained(Errno.EXDEV) || isExplained(Errno.ENOTEMPTY);
    }
    return errors.contains(errno)
        || (errno == Errno.EACCES && errors.contains(Errno.EPERM))
        || (errno == Errno.ENOSPC && world.full)
        || world.features.stream()
            .anyMatch(
                feature ->
                    paths.stream().anyMatch(path -> feature.explains(world.model, path, errno)));
  }

  /** Checks that a failure has a reason, and that it left a valid state. */
  private void reconcile(PosixException failure, Tree after) throws Exception {
    boolean uncertain = Errors.isUncertain(failure);
    world.journal.check(
        uncertain || isExplained(failure.errno()),
        text + " failed with " + failure.errno() + ": " + failure.getMessage());
    if (uncertain) {
      world.journal.await(
          client.label() + " responds again",
          () -> {
            client.list(Tree.ROOT);
            return true;
          });
      Thread.sleep(SETTLE);
    } else if (atomic) {
      return; // The next audit checks that nothing changed.
    }
    Tree actual = world.observe(Tree.ROOT);
    String path = paths.getFirst();
    if (uncertain && permitted && after.differences(actual, Tree.ROOT).isEmpty()) {
      world.model = after;
    } else if (permitted
        && actual.has(path)
        && after.has(path)
        && partial.test(after.get(path), actual.get(path))) {
      after.update(path, _ -> actual.get(path));
      world.model = after;
    }
    world.compare(actual, Tree.ROOT);
  }
}
