package io.sandstore.s3.internal.store;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.DirectoryPage;
import io.sandstore.client.FileStat;
import io.sandstore.client.Identity;
import io.sandstore.client.SandstoreClient;
import io.sandstore.host.Host;
import io.sandstore.namespace.FeatureLevel;
import io.sandstore.node.Build;
import io.sandstore.sim.Simulated;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** A bucket on a simulated cluster, as one caller sees it. */
public record TestBucket(Host host, SandstoreClient client, ObjectStore store) {

  public static final String NAME = "bucket";
  public static final Conditions ALWAYS = new Conditions("", "", "", "");

  public interface Use {
    void run(TestBucket bucket) throws Exception;
  }

  public static void run(Use use) throws Exception {
    run(FeatureLevel.newest(), use);
  }

  public static void run(FeatureLevel level, Use use) throws Exception {
    Simulated.cluster(
        new Build(level, Duration.ZERO),
        (host, client) -> {
          client.mkdir(path(""), 0755);
          use.run(new TestBucket(host, client, new ObjectStore(client, "/")));
        });
  }

  public static String path(String name) {
    return "/" + NAME + "/" + name;
  }

  public TestBucket as(int uid, int gid, Integer... groups) {
    SandstoreClient user = client.as(Identity.of(uid, gid, groups));
    return new TestBucket(host, user, new ObjectStore(user, "/"));
  }

  /** Starts a concurrent task, and returns a step that waits for it. */
  public Use start(Use task) {
    CompletableFuture<Boolean> end = new CompletableFuture<>();
    host.threads()
        .start(
            "other client",
            () -> {
              try {
                task.run(this);
                end.complete(true);
              } catch (Exception | AssertionError e) {
                end.completeExceptionally(e);
              }
            });
    return _ -> host.clock().await(end, Duration.ofMinutes(5));
  }

  public void put(String... keys) throws IOException {
    for (String key : keys) {
      store.put(NAME, key, key.getBytes(UTF_8), Attributes.NONE, ALWAYS);
    }
  }

  public String read(String key) throws IOException {
    try (ObjectStore.OpenObject open = store.open(NAME, key)) {
      ByteBuffer bytes = ByteBuffer.allocate((int) open.object().file().size());
      open.file().read(bytes, 0);
      return new String(bytes.array(), UTF_8);
    }
  }

  /** Returns the sorted paths that a mount shows, those of directories with a final slash. */
  public List<String> tree() throws IOException {
    List<String> paths = new ArrayList<>();
    collect("", paths);
    return paths.stream().sorted().toList();
  }

  private void collect(String directory, List<String> paths) throws IOException {
    for (DirectoryPage.Entry entry : client.readdir(path(directory))) {
      paths.add(directory + entry.name() + (entry.stat().isDirectory() ? "/" : ""));
      if (entry.stat().isDirectory()) {
        collect(paths.getLast(), paths);
      }
    }
  }

  public void delete(String key) throws IOException {
    store.delete(NAME, key, ALWAYS);
  }

  public void own(String name, int mode, int uid, int gid) throws IOException {
    client.setattr(path(name), AttributeChange.NONE.withMode(mode).withOwner(uid, gid));
  }

  /** Returns the mode and owner in the form {@code 644 0:0}. */
  public String access(String name) throws IOException {
    FileStat stat = client.lstat(path(name));
    return "%o %d:%d".formatted(stat.mode(), stat.uid(), stat.gid());
  }

  public List<String> keys(String prefix) throws IOException {
    return list(prefix, "", 1000);
  }

  /** Returns the keys and common prefixes of all pages. */
  public List<String> list(String prefix, String delimiter, int pageSize) throws IOException {
    List<String> all = new ArrayList<>();
    Listing.Query query = new Listing.Query(prefix, "", delimiter, pageSize);
    while (true) {
      Listing page = Listing.of(store, NAME, query);
      page.objects().forEach(object -> all.add(object.from()));
      all.addAll(page.prefixes());
      if (page.next().isEmpty()) {
        return all.stream().sorted(KeyNames.ORDER).toList();
      }
      query = query.from(page.next().get());
    }
  }
}
