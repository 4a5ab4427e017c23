package io.sandstore.s3.internal.multipart;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.host.Host;
import io.sandstore.s3.internal.object.ObjectCopies;
import io.sandstore.s3.internal.protocol.S3Exception;
import io.sandstore.s3.internal.protocol.Sum;
import io.sandstore.s3.internal.store.Attributes;
import io.sandstore.s3.internal.store.Conditions;
import io.sandstore.s3.internal.store.ObjectStore;
import io.sandstore.s3.internal.store.StoredObject;
import io.sandstore.sim.Simulated;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.AbstractMap;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** Objects whose names others need as directories at the same moment. */
class ObjectRacesTest {

  private static final int ROUNDS = 40;
  private static final String BUCKET = "bucket";
  private static final Conditions ALWAYS = new Conditions("", "", "", "");

  /** Something that a gateway does. */
  private interface Step {
    void run(ObjectStore store) throws IOException, InterruptedException;
  }

  /** Each by a gateway of its own, some time after the others began. */
  private static void together(Host host, SandstoreClient client, Step... steps) throws Exception {
    List<CompletableFuture<Boolean>> ends = new ArrayList<>();
    for (Step step : steps) {
      CompletableFuture<Boolean> end = new CompletableFuture<>();
      ends.add(end);
      Duration later = Duration.ofNanos(host.random().nextLong(12_000_000));
      host.threads()
          .start(
              "gateway",
              () -> {
                try {
                  host.clock().sleep(later);
                  step.run(new ObjectStore(client, "/"));
                  end.complete(true);
                } catch (IOException | InterruptedException | RuntimeException e) {
                  end.completeExceptionally(e);
                }
              });
    }
    for (CompletableFuture<Boolean> end : ends) {
      host.clock().await(end, Duration.ofMinutes(1));
    }
  }

  private static Step put(String key, String content) {
    byte[] bytes = content.getBytes(StandardCharsets.UTF_8);
    return store -> store.put(BUCKET, key, bytes, Attributes.NONE, ALWAYS);
  }

  private static String read(ObjectStore store, String key) throws IOException {
    try (ObjectStore.OpenObject open = store.open(BUCKET, key)) {
      SandFile file = open.file();
      ByteBuffer bytes = ByteBuffer.allocate(64);
      file.read(bytes, 0);
      return new String(bytes.array(), 0, bytes.position(), StandardCharsets.UTF_8);
    }
  }

  @Test
  void whatWasPutLastIsThereThoughOthersMoveIt() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          client.mkdir("/" + BUCKET, 0755);
          ObjectStore store = new ObjectStore(client, "/");
          for (int round = 0; round < ROUNDS; round++) {
            String key = "put-" + round;
            put(key, "old").run(store);
            together(host, client, put(key + "/a", "a"), put(key + "/b", "b"), put(key, "new"));
            assertThat(read(store, key)).as(key).isEqualTo("new");
          }
        });
  }

  @Test
  void whatWasDeletedStaysSoThoughOthersMoveIt() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          client.mkdir("/" + BUCKET, 0755);
          ObjectStore store = new ObjectStore(client, "/");
          for (int round = 0; round < ROUNDS; round++) {
            String key = "delete-" + round;
            put(key, "old").run(store);
            together(
                host,
                client,
                put(key + "/a", "a"),
                put(key + "/b", "b"),
                gateway -> gateway.delete(BUCKET, key, ALWAYS));
            assertThat(store.find(BUCKET, key)).as(key).isEmpty();
          }
        });
  }

  @Test
  void aLinkThatSomebodyMadeIsDeletedAndNotItsFile() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          client.mkdir("/" + BUCKET, 0755);
          ObjectStore store = new ObjectStore(client, "/");
          put("file", "content").run(store);
          client.symlink("file", "/" + BUCKET + "/link");
          assertThat(read(store, "link")).isEqualTo("content");
          store.delete(BUCKET, "link", ALWAYS);
          assertThat(store.find(BUCKET, "link")).isEmpty();
          assertThat(read(store, "file")).isEqualTo("content");
        });
  }

  @Test
  void whatChangesWhileItIsCopiedIsNoCopyWithItsSums() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          client.mkdir("/" + BUCKET, 0755);
          ObjectStore store = new ObjectStore(client, "/");
          put("source", "before").run(store);
          StoredObject source = store.require(BUCKET, "source");
          host.clock().sleep(Duration.ofMillis(10));
          try (SandFile file = client.open(source.path(), Set.of(OpenFlag.O_WRONLY), 0)) {
            file.write(ByteBuffer.wrap("after!".getBytes(StandardCharsets.UTF_8)));
          }
          try (SandFile copy = store.unnamed()) {
            ObjectCopies copies = new ObjectCopies(store, (_, _) -> Optional.empty());
            assertThatThrownBy(
                    () ->
                        copies.copyRange(
                            new ObjectCopies.Source(source, Optional.empty()), 0, 6, copy, 0))
                .isInstanceOf(S3Exception.class);
          }
        });
  }

  /** An upload of one part, ready to be completed. */
  private record Ready(String key, String id, List<Uploads.Wanted> parts) {

    static Ready of(ObjectStore store, String key) throws IOException {
      Uploads uploads = new Uploads(store);
      String id = uploads.begin(BUCKET, key, Attributes.NONE, "");
      try (SandFile file = store.unnamed()) {
        file.write(ByteBuffer.wrap("uploaded".getBytes(StandardCharsets.UTF_8)));
        Uploads.Part part = uploads.put(BUCKET, id, 1, file, Map.of());
        return new Ready(key, id, List.of(new Uploads.Wanted(1, part.etag(), Map.of())));
      }
    }

    void complete(ObjectStore store, Map<Sum, String> sums, Conditions conditions)
        throws IOException {
      new UploadCompletion(store, new Uploads(store))
          .complete(BUCKET, key, id, parts, new UploadChecksums.Claims(sums, "", ""), conditions);
    }
  }

  @Test
  void whoCompletesAnUploadTwiceIsToldTwiceThatItIsDone() throws Exception {
    Conditions isNew = new Conditions("", "*", "", "");
    Simulated.cluster(
        (host, client) -> {
          client.mkdir("/" + BUCKET, 0755);
          ObjectStore store = new ObjectStore(client, "/");
          for (int round = 0; round < ROUNDS; round++) {
            Ready ready = Ready.of(store, "twice-" + round);
            Step complete = gateway -> ready.complete(gateway, Map.of(), isNew);
            together(host, client, complete, complete);
            assertThat(read(store, ready.key)).isEqualTo("uploaded");
          }
          assertThat(client.readdir("/.s3-uploads/" + BUCKET)).isEmpty();
        });
  }

  /** No sums; to say so takes a second or two, as in a gateway that is held up. */
  private static Map<Sum, String> heldUp(Host host) {
    return new AbstractMap<>() {
      @Override
      public Set<Map.Entry<Sum, String>> entrySet() {
        try {
          host.clock().sleep(Duration.ofMillis(200));
        } catch (InterruptedException e) {
          throw new IllegalStateException(e);
        }
        return Set.of();
      }
    };
  }

  @Test
  void aGatewayThatIsLateWithAnUploadReplacesNothingNewer() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          client.mkdir("/" + BUCKET, 0755);
          ObjectStore store = new ObjectStore(client, "/");
          Ready ready = Ready.of(store, "late");
          together(
              host,
              client,
              gateway -> {
                try {
                  ready.complete(gateway, heldUp(host), ALWAYS);
                } catch (IOException e) {
                  // Nobody waits for it any more.
                }
              },
              gateway -> {
                host.clock().sleep(Duration.ofMillis(100));
                ready.complete(gateway, Map.of(), ALWAYS);
                put("late", "newer").run(gateway);
              });
          assertThat(read(store, "late")).isEqualTo("newer");
        });
  }
}
