package io.sandstore.chaos.mixed;

import com.google.protobuf.ByteString;
import io.sandstore.client.AttributeChange;
import io.sandstore.testkit.faults.MovableClock;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.time.Instant;
import java.util.Base64;
import java.util.Map;

/**
 * Lets ten days pass on the nodes, works, and then expires objects after seven days. An object may
 * go only if its key has had the same file and contents all that time.
 */
final class LifecycleFeature implements Feature {

  private static final int JUMP_DAYS = 10;
  private static final String RULES =
      "<LifecycleConfiguration><Rule><Status>Enabled</Status><Filter><Prefix></Prefix></Filter><Expiration><Days>7</Days></Expiration></Rule></LifecycleConfiguration>";

  /** The last key of the bucket. Its deletion shows that a pass is complete. */
  private static final String LAST = Tree.ROOT + "/" + World.UNMODELED;

  private int daysBehind = Deployment.PAST_DAYS;

  @Override
  public int period() {
    return 700;
  }

  @Override
  public boolean isReady(World world) {
    return world.depth() == 0 && daysBehind >= JUMP_DAYS;
  }

  @Override
  public Map<String, String> nodeEnvironment(Path directory) throws IOException {
    return MovableClock.environment(MovableClock.compile(directory), setClock(directory));
  }

  private Path setClock(Path directory) throws IOException {
    Path next =
        Files.writeString(
            directory.resolve("clock.next"), "" + -Duration.ofDays(daysBehind).toSeconds());
    return Files.move(next, directory.resolve("clock"), StandardCopyOption.ATOMIC_MOVE);
  }

  @Override
  public void run(World world) throws Exception {
    world.clients.admin.put(LAST, world.bytes(1));
    Instant later = world.admin().stat(LAST).ctime().plus(Duration.ofDays(JUMP_DAYS - 1));
    daysBehind -= JUMP_DAYS;
    setClock(world.deployment.directory);
    world.work(60);
    world.journal.await(
        "the cluster has the new date",
        () -> world.admin().setattr(Tree.ROOT, AttributeChange.NONE).ctime().isAfter(later));
    world.audit(Tree.ROOT);
    Tree old = world.model;
    world.work(40);
    world.audit(Tree.ROOT);

    S3Client s3 = world.clients.s3(Actor.ADMIN);
    ByteString rules = ByteString.copyFromUtf8(RULES);
    Map<String, String> headers =
        Map.of("content-md5", Base64.getEncoder().encodeToString(S3Client.md5(rules)));
    Reads calls = new Reads(world);
    calls.query(
        s3,
        "set a lifecycle rule of 7 days",
        true,
        () -> s3.gateway().send(Actor.ADMIN, "PUT", Tree.ROOT + "?lifecycle", rules, headers));
    world.journal.await("the rule has deleted an old object", () -> !world.exists(LAST));
    calls.query(
        s3, "delete the lifecycle rule", true, () -> s3.send("DELETE", Tree.ROOT + "?lifecycle"));
    Tree now = world.model;
    world.auditDeletions(
        path ->
            now.get(path).directory()
                ? now.isPrunable(path) && !now.files(path).isEmpty()
                : old.has(path)
                    && old.get(path).inode() == now.get(path).inode()
                    && old.get(path).contents().equals(now.get(path).contents()));
  }
}
