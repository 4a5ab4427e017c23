package io.sandstore.chaos.mixed;

import com.google.protobuf.ByteString;
import io.sandstore.client.AccountBook;
import io.sandstore.client.AttributeChange;
import io.sandstore.client.SandstoreClient;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.Token;
import io.sandstore.trees.copy.Copier;
import io.sandstore.trees.copy.EntryFailures;
import io.sandstore.trees.model.DirectorySource;
import io.sandstore.trees.model.Publisher;
import io.sandstore.trees.model.Repository;
import io.sandstore.trees.model.RepositoryName;
import io.sandstore.trees.model.Transfer;
import io.sandstore.trees.model.VersionIndex;
import io.sandstore.wire.Account;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.FutureTask;

/**
 * Two publishers add versions of one model while the other features and faults run. Its owner then
 * downloads every version through the Hub's routes, and another user cannot. The files are outside
 * the model of the tree.
 */
final class ModelsFeature implements Feature {

  private static final RepositoryName NAME = RepositoryName.parse("mixed/model");
  private static final List<String> PATHS = List.of("a", "b", "d/c", "d/e/f");
  private static final int VERSIONS_KEPT = 3;

  /** The owner has an account of its own, which no other feature confines. */
  private static final String OWNER = "publisher";

  private static final int OWNER_UID = 2010;

  /** The files that each tag was published with. A tag is used once. */
  private final Map<String, Map<String, ByteString>> published = new HashMap<>();

  private final Map<String, Token> tokens = new HashMap<>();
  private final List<ByteString> contents = new ArrayList<>();

  @Override
  public int period() {
    return 200;
  }

  @Override
  public boolean isReady(World world) {
    return !world.faulty && !world.full;
  }

  @Override
  public void run(World world) throws Exception {
    if (tokens.isEmpty()) {
      prepare(world);
    }
    Map<String, FutureTask<Boolean>> publishers = new TreeMap<>();
    for (int i = 0; i < 2; i++) {
      String tag = "v" + published.size();
      publishers.put(tag, startPublisher(world, tag));
    }
    world.work(10);
    for (FutureTask<Boolean> publisher : publishers.values()) {
      publisher.get();
    }
    Repository repository = new Repository(world.admin(), NAME);
    VersionIndex index = repository.index();
    for (Map.Entry<String, FutureTask<Boolean>> publisher : publishers.entrySet()) {
      world.journal.check(
          !publisher.getValue().get() || index.find(publisher.getKey()).isPresent(),
          "the published tag " + publisher.getKey() + " is missing");
    }
    for (String tag : index.tags().keySet()) {
      if (published.containsKey(tag)) {
        verify(world, tag);
      }
    }
    for (VersionIndex.Version old : index.versions().stream().skip(VERSIONS_KEPT).toList()) {
      if (!index.tagsOf(old).contains(VersionIndex.MAIN)) {
        try (Publisher publisher = new Publisher(transfer(world), NAME)) {
          unlessFull(() -> publisher.delete(old.id()));
        }
      }
    }
    world.journal.count("models");
  }

  private void prepare(World world) throws IOException {
    SandstoreClient admin = world.admin();
    admin.mkdirs(NAME.directory(), 0755);
    admin.setattr(NAME.directory(), AttributeChange.NONE.withUid(OWNER_UID).withMode(0700));
    AccountBook accounts = new AccountBook(admin);
    accounts.addUser(OWNER, Account.User.newBuilder().setRole("user").setUid(OWNER_UID));
    for (String user : List.of(OWNER, Actor.BOB.account)) {
      Instant until = Instant.now().plus(Duration.ofDays(1));
      tokens.put(user, accounts.addToken(user, until));
    }
    for (int size : List.of(0, 1, 900, 9_000, 70_000, 300_000)) {
      contents.add(world.bytes(size));
    }
  }

  /** The task returns false if the cluster was full. */
  private FutureTask<Boolean> startPublisher(World world, String tag) throws IOException {
    Path directory = Files.createTempDirectory(world.deployment.directory, "model");
    Map<String, ByteString> files = new HashMap<>();
    for (String path : PATHS.subList(0, 1 + world.random.nextInt(PATHS.size()))) {
      files.put(path, world.random.nextBoolean() ? world.pick(contents) : world.bytes(2000));
      Files.createDirectories(directory.resolve(path).getParent());
      Files.write(directory.resolve(path), files.get(path).toByteArray());
    }
    published.put(tag, files);
    world.journal.log("publish " + directory + " as " + NAME + "@" + tag);
    Transfer transfer = transfer(world);
    var source =
        new DirectorySource(
            transfer,
            Copier.Direction.UPLOAD,
            directory.toString(),
            List.of(),
            false,
            new EntryFailures(_ -> {}));
    var labels = new Publisher.Labels(Optional.empty(), List.of(tag, VersionIndex.MAIN), "");
    FutureTask<Boolean> task =
        new FutureTask<>(
            () -> {
              try (Publisher publisher = new Publisher(transfer, NAME)) {
                return unlessFull(() -> publisher.publish(source, labels));
              }
            });
    Thread.ofPlatform().daemon().start(task);
    return task;
  }

  private static boolean unlessFull(Action action) throws Exception {
    try {
      action.run();
      return true;
    } catch (PosixException e) {
      if (e.errno() != Errno.ENOSPC) {
        throw e;
      }
      return false;
    }
  }

  private static Transfer transfer(World world) {
    return new Transfer(world.admin(), 4, Duration.ofMinutes(5), _ -> {});
  }

  private void verify(World world, String tag) throws Exception {
    for (String path : PATHS) {
      String target = "/v1/hub/" + NAME + "/resolve/" + tag + "/" + path;
      world.journal.check(
          download(world, OWNER, target)
              .equals(Optional.ofNullable(Objects.requireNonNull(published.get(tag)).get(path))),
          target + " differs from what was published");
      world.journal.check(
          download(world, Actor.BOB.account, target).isEmpty(), target + " is not private");
    }
  }

  private Optional<ByteString> download(World world, String user, String target) throws Exception {
    S3Client s3 = world.clients.s3(Actor.ADMIN);
    return new Reads(world)
        .query(
            s3,
            "GET " + target,
            true,
            () -> s3.gateway().download(Objects.requireNonNull(tokens.get(user)), target))
        .orElseThrow();
  }
}
