package io.sandstore.chaos.mixed;

import com.google.protobuf.ByteString;
import io.sandstore.chaos.Checker;
import io.sandstore.chaos.Operation;
import io.sandstore.chaos.RegisterModel;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;

/**
 * Lets clients race for one key. One exclusive create wins, also while the key's directory is being
 * removed, and replacements and reads are linearizable.
 */
final class RacesFeature implements Feature {

  private static final String KEY = World.SCRATCH + "/implicit/key";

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
    S3Client s3 = world.clients.s3(world.pick(Actor.ALL));
    world.clients.admin.mkdirShared(World.SCRATCH);
    createOnce(world, s3);
    List<Operation> history = new CopyOnWriteArrayList<>();
    List<Client> clients =
        List.of(
            s3,
            s3,
            s3,
            world.clients.admin,
            world.clients.mount,
            world.clients.writeBack,
            world.clients.mcp);
    World.concurrently(
        IntStream.range(0, clients.size())
            .<Action>mapToObj(
                number ->
                    () -> {
                      for (int i = 1; i <= 6; i++) {
                        history.add(
                            access(clients.get(number), number, number < 2 ? number * 10 + i : 0));
                      }
                    })
            .toList());
    world.journal.check(
        Checker.check(new RegisterModel(), history, Duration.ofMinutes(1))
            == Checker.Verdict.LINEARIZABLE,
        "the history of " + KEY + " is not linearizable: " + history);
    world.clients.admin.removeTree(World.SCRATCH);
  }

  private static void createOnce(World world, S3Client s3) throws Exception {
    s3.put(KEY + ".old", ByteString.EMPTY);
    AtomicInteger winners = new AtomicInteger();
    List<Action> actions = new ArrayList<>();
    actions.add(() -> s3.unlink(KEY + ".old"));
    actions.addAll(
        Collections.nCopies(
            4,
            () -> {
              try {
                s3.gateway()
                    .send(
                        s3.actor(),
                        "PUT",
                        KEY,
                        ByteString.copyFromUtf8("0"),
                        Map.of("if-none-match", "*"));
                winners.incrementAndGet();
              } catch (PosixException e) {
                if (e.errno() != Errno.ESTALE && !Errors.isUncertain(e)) {
                  throw e;
                }
              }
            }));
    World.concurrently(actions);
    world.journal.check(
        winners.get() <= 1 && world.exists(KEY),
        winners + " exclusive creates of " + KEY + " succeeded");
  }

  /** Writes a value, or reads if it is 0. */
  private static Operation access(Client client, int number, int value) throws Exception {
    long called = System.nanoTime();
    Optional<String> result = Optional.of("ok");
    try {
      if (value == 0) {
        result = Optional.of("ok:" + client.read(KEY).toStringUtf8());
      } else {
        client.put(KEY, ByteString.copyFromUtf8("" + value));
      }
    } catch (PosixException e) {
      if (!Errors.isUncertain(e)) {
        throw e;
      }
      result = Optional.empty();
    }
    return new Operation(
        number,
        value == 0 ? Operation.Kind.GET : Operation.Kind.SET,
        KEY,
        "",
        value,
        result,
        called,
        System.nanoTime());
  }
}
