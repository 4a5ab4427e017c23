package io.sandstore.s3.internal.store;

import static io.sandstore.s3.internal.store.TestBucket.ALWAYS;
import static io.sandstore.s3.internal.store.TestBucket.NAME;
import static io.sandstore.s3.internal.store.TestBucket.path;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.Identity;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Snapshots;
import io.sandstore.client.WholeFiles;
import io.sandstore.client.Workspaces;
import io.sandstore.sim.Simulated;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Two users of a group change one bucket as objects and as files, and both views match a model. */
@Tag("seeds")
class DirectoryModelTest {

  private static final int SEEDS = Integer.getInteger("directories.seeds", 40);
  private static final int STEPS = 80;
  private static final int GROUP = 900;
  private static final List<String> NAMES = List.of("a", "a-", "b");

  private final List<String> history = new ArrayList<>();
  private BucketModel model;
  private Random random;

  @ParameterizedTest
  @ValueSource(strings = {"raft", "large"})
  void seededSequencesMatchTheModel(String profile) throws Exception {
    Simulated.cluster(
        profile.equals("raft")
            ? Map.of()
            : Map.of("SANDSTORE_PROFILE", profile, "SANDSTORE_BLOCK_SEGMENT_MB", "8"),
        (host, client) -> {
          TestBucket admin = new TestBucket(host, client, new ObjectStore(client, "/"));
          for (int seed = 0; seed < SEEDS; seed++) {
            run(admin, 2L * seed + (profile.equals("raft") ? 0 : 1));
          }
        });
  }

  private void run(TestBucket admin, long seed) throws IOException {
    model = new BucketModel();
    random = new Random(seed);
    history.clear();
    history.add("seed " + seed);
    admin.client().mkdir(path(""), 0755);
    admin.own("", 02770, 501, GROUP);
    for (int step = 0; step < STEPS; step++) {
      int uid = 501 + random.nextInt(2);
      SandstoreClient user = admin.client().as(Identity.of(uid, uid, GROUP).withUmask(002));
      TestBucket bucket = new TestBucket(admin.host(), user, new ObjectStore(user, "/"));
      if (random.nextBoolean()) {
        request(bucket);
      } else {
        systemCall(bucket);
      }
      compare(bucket);
    }
    compareCopies(admin, "copy" + seed);
    admin.client().rename("/" + NAME, "/done" + seed);
  }

  private String anyPath() {
    return Stream.generate(() -> NAMES.get(random.nextInt(NAMES.size())))
        .limit(1 + random.nextInt(3))
        .collect(Collectors.joining("/"));
  }

  private String pick(List<String> choices) {
    return choices.isEmpty() ? anyPath() : choices.get(random.nextInt(choices.size()));
  }

  private void request(TestBucket bucket) throws IOException {
    switch (random.nextInt(10)) {
      case 0, 1, 2, 3 -> put(bucket, anyPath());
      case 4 -> put(bucket, pick(model.keys()));
      case 5 -> put(bucket, anyPath() + "/");
      case 6 -> delete(bucket, anyPath() + "/");
      case 7, 8 -> delete(bucket, pick(model.keys()));
      default -> {
        String prefix = pick(List.copyOf(model.directories)) + "/";
        List<String> keys = bucket.keys(prefix);
        for (String key : random.nextBoolean() ? keys : keys.reversed()) {
          delete(bucket, key);
        }
        if (model.withSettings.stream().noneMatch(kept -> (kept + "/").startsWith(prefix))) {
          assertThat(bucket.list(prefix, "/", 1000)).as("%s", history).isEmpty();
        }
      }
    }
  }

  private void put(TestBucket bucket, String key) throws IOException {
    history.add("PUT " + key);
    String contents = key.endsWith("/") ? "" : "v" + history.size();
    bucket.store().put(NAME, key, contents.getBytes(UTF_8), Attributes.NONE, ALWAYS);
    model.put(key, contents);
  }

  private void delete(TestBucket bucket, String key) throws IOException {
    history.add("DELETE " + key);
    bucket.delete(key);
    model.delete(key);
  }

  private void systemCall(TestBucket bucket) throws IOException {
    SandstoreClient client = bucket.client();
    String directory = pick(List.copyOf(model.directories));
    boolean exists = model.directories.contains(directory);
    String name = (exists && directory.length() < 6 ? directory + "/" : "") + pick(NAMES);
    String key = pick(List.copyOf(model.objects.keySet()));
    int call = random.nextInt(12);
    history.add("call %d on %s, %s or %s".formatted(call, directory, name, key));
    if (call < 3 && model.isFree(name)) {
      client.mkdir(path(name), 0777);
      model.directories.add(name);
    } else if (call >= 3 && call < 6 && model.isFree(name)) {
      write(bucket, name, "file");
    } else if ((call == 6 || call == 7) && model.objects.containsKey(key)) {
      client.unlink(path(model.fileOf(key)));
      model.unlink(key);
    } else if (call == 8 && exists && model.isEmpty(directory)) {
      client.rmdir(path(directory));
      model.rmdir(directory);
    } else if (call == 9 && exists) {
      String target = pick(NAMES);
      if (model.isFree(target)) {
        client.rename(path(directory), path(target));
        model.renameDirectory(directory, target);
      }
    } else if (call == 10 && exists) {
      client.xattrs(path(directory)).set("user.note", new byte[1]);
      model.withSettings.add(directory);
    } else if (call == 11 && exists) {
      write(bucket, directory + "/", "");
    }
  }

  private void write(TestBucket bucket, String key, String contents) throws IOException {
    String file = path(model.fileOf(key));
    byte[] bytes = contents.getBytes(UTF_8);
    bucket.store().files().publish(file, bytes, 0644, Map.of(), WholeFiles.ANYTHING);
    model.objects.put(key, contents);
  }

  private void compare(TestBucket bucket) throws IOException {
    List<String> keys = model.keys();
    assertThat(bucket.tree()).as("%s", history).isEqualTo(model.tree());
    assertThat(bucket.keys("")).as("%s", history).isEqualTo(keys);

    String prefix = anyPath() + (random.nextBoolean() ? "/" : "");
    List<String> level =
        keys.stream()
            .filter(key -> key.startsWith(prefix))
            .map(key -> new Listing.Query(prefix, "", "/", 1).common(key).orElse(key))
            .distinct()
            .toList();
    assertThat(bucket.list(prefix, "/", 2)).as("%s of %s", prefix, history).isEqualTo(level);

    for (String key : List.of(prefix, pick(keys))) {
      Optional<StoredObject> found = bucket.store().find(NAME, key);
      assertThat(found.isPresent()).as("%s of %s", key, history).isEqualTo(keys.contains(key));
      if (model.objects.containsKey(key)) {
        assertThat(bucket.read(key)).isEqualTo(model.objects.get(key));
      }
    }
  }

  private void compareCopies(TestBucket admin, String clone) throws IOException {
    new Workspaces(admin.client()).clone("/" + NAME, "/" + clone, 700, 700);
    new Snapshots(admin.client()).create("/" + NAME, "s");
    assertThat(admin.keys(".snapshots/s/").stream().map(key -> key.substring(13)))
        .containsExactlyElementsOf(model.keys().isEmpty() ? List.of("") : model.keys());
    Listing.Query all = new Listing.Query("", "", "", 1000);
    assertThat(Listing.of(admin.store(), clone, all).objects().stream().map(KeyStream.Found::from))
        .containsExactlyElementsOf(model.keys());
  }
}
