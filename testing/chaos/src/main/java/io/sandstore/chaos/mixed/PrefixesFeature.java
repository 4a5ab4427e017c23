package io.sandstore.chaos.mixed;

import com.google.protobuf.ByteString;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Set;

/**
 * Two users build one tree through S3, with a folder marker and an object that shares its name with
 * a prefix, and the Java client adds to it. Deleting every key must remove the tree.
 */
final class PrefixesFeature implements Feature {

  private static final String TOP = World.SCRATCH + "/table";

  @Override
  public int period() {
    return 200;
  }

  @Override
  public boolean isReady(World world) {
    return !world.full && !world.faulty;
  }

  @Override
  public void run(World world) throws Exception {
    JavaClient admin = world.clients.admin;
    S3Client ann = world.clients.s3(Actor.ANN);
    S3Client bob = world.clients.s3(Actor.BOB);
    ByteString contents = world.bytes(100);
    admin.mkdirShared(World.SCRATCH);
    admin.put(World.SCRATCH + "/kept", contents);
    ann.put(TOP + "/log", contents);
    bob.put(TOP + "/log/0", contents);
    ann.put(TOP + "/day/", ByteString.EMPTY);
    // Large enough for blocks of its own, which one commit publishes.
    ByteString large = world.bytes((1 << 20) + world.random.nextInt(4 << 20));
    bob.put(TOP + "/log/1/large", large);
    bob.put(TOP + "/day/part", contents);
    admin.mkdirShared(TOP + "/files");
    admin.put(TOP + "/files/part", contents);
    ann.unlink(TOP + "/log/0");
    world.journal.check(ann.read(TOP + "/log/1/large").equals(large), "a large object differs");
    ann.unlink(TOP + "/log/1/large");

    for (Client mount : world.clients.mounts()) {
      world.journal.check(
          Set.copyOf(mount.list(TOP)).equals(Set.of("day", "files", "log"))
              && mount.list(TOP + "/day").equals(List.of("part"))
              && mount.read(TOP + "/log").equals(contents),
          mount.label() + " does not show the keys below " + TOP + " under their plain names");
    }

    List<String> keys = new ArrayList<>(List.of("/day/", "/day/part", "/files/part", "/log"));
    Collections.shuffle(keys, world.random);
    World.concurrently(
        keys.stream()
            .<Action>map(
                key -> {
                  S3Client user = world.pick(List.of(ann, bob));
                  return () -> user.unlink(TOP + key);
                })
            .toList());
    world.journal.check(!world.exists(TOP), TOP + " remains after the deletion of all its keys");
    admin.removeTree(World.SCRATCH);
  }
}
