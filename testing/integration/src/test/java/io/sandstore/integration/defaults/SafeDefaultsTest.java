package io.sandstore.integration.defaults;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.cli.InProcess;
import io.sandstore.client.AttributeChange;
import io.sandstore.client.ClientConfig;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.transport.ClusterLevel;
import io.sandstore.host.Telemetry;
import io.sandstore.host.jvm.Certificates;
import io.sandstore.host.jvm.JvmHost;
import io.sandstore.integration.ShortTempDir;
import io.sandstore.integration.TestCluster;
import io.sandstore.integration.defaults.Step.Operation;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.stream.Gatherers;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Operations without options, through all front ends, widen no access and destroy nothing that they
 * do not name. {@code -Dseed=N -Dseeds=COUNT} runs other sequences.
 */
@Tag("slow")
@EnabledOnOs(OS.LINUX)
class SafeDefaultsTest {
  @TempDir(factory = ShortTempDir.class)
  Path directory;

  private FrontEnds fronts;

  static LongStream seeds() {
    long first = Long.getLong("seed", 1);
    return LongStream.range(first, first + Long.getLong("seeds", 1));
  }

  @BeforeEach
  void start() throws Exception {
    fronts = new FrontEnds(directory);
    TestCluster.await(() -> fronts.admin.parts().level().includesNow(ClusterLevel.RELEASE_0_6));
    for (String top : Sequence.TOPS) {
      fronts.command("mkdir", top, top + "/inner");
    }
  }

  @AfterEach
  void stop() throws Exception {
    fronts.close();
  }

  @ParameterizedTest
  @MethodSource("seeds")
  void noAccountReadsWhatItWasNotGiven(long seed) throws Exception {
    fronts.command("group", "add", "lab");
    fronts.command("chmod", "755", "/open");
    fronts.command("chown", ":lab", "/team");
    fronts.command("chmod", "2770", "/team");
    try (Reader stranger = new Reader("bob", List.of(), "/open");
        Reader member = new Reader("cat", List.of("--group", "lab"), "/open", "/team");
        Reader confined = new Reader("dan", List.of("--tree", "/team=reader"), "/team")) {
      fronts.command("user", "add", "dan", "--replace", "--group", "lab");
      List<Reader> readers = List.of(stranger, member, confined);
      Random random = new Random(seed);
      new Sequence(fronts, seed)
          .run(
              (step, _, before, after) -> {
                for (Reader reader : readers) {
                  reader.check(step, before, after, stranger.known);
                }
                if (random.nextInt(6) == 0) {
                  narrowOne(after, random);
                }
                for (Reader reader : readers) {
                  reader.noteOpenPaths(after);
                }
              });
      assertThat(readers).allSatisfy(reader -> assertThat(reader.known).isNotEmpty());
    }
  }

  /** Makes something in a shared directory private, which later steps must not undo. */
  private void narrowOne(Listing listing, Random random) throws IOException {
    List<String> paths = new ArrayList<>(listing.directories);
    paths.addAll(listing.live.keySet());
    paths.removeIf(path -> !path.matches("/(open|team)/.+"));
    if (!paths.isEmpty()) {
      String path = paths.get(random.nextInt(paths.size()));
      int mode = listing.live.containsKey(path) ? 0600 : 0700;
      fronts.admin.setattr(path, AttributeChange.NONE.withMode(mode));
    }
  }

  /** An account that was given some top-level directories. */
  private final class Reader implements AutoCloseable {
    private final String name;
    private final List<String> shared;
    private final SandstoreClient client;

    /** The files that it could read at some time. */
    private final Set<Long> known = new HashSet<>();

    /** The files that it can read, and the directories that it can enter, before a step. */
    private final Set<String> open = new HashSet<>();

    Reader(String name, List<String> options, String... shared) throws IOException {
      this.name = name;
      this.shared = List.of(shared);
      List<String> words = new ArrayList<>(List.of("user", "add", name));
      words.addAll(options);
      fronts.command(words.toArray(String[]::new));
      Path authority = Path.of(fronts.cluster.certificates).getParent();
      String[] issue = {"certs", "create", authority.toString(), "--client", name};
      assertThat(InProcess.commandLine(issue).execute(issue)).isZero();
      Certificates certificates = new Certificates(authority.resolve(name));
      client =
          new SandstoreClient(
              JvmHost.create(4, Telemetry.NONE, Optional.of(certificates)),
              ClientConfig.of(fronts.cluster.nodes.seeds()));
      open.addAll(this.shared);
      this.shared.forEach(top -> open.add(top + "/inner"));
    }

    /**
     * @param published the files whose modes admit everyone: only its trees hide them from a
     *     confined account, and a copy into those is no more open than its source
     */
    void check(Step step, Listing before, Listing after, Set<Long> published) throws IOException {
      Set<Long> given = new HashSet<>();
      if (shared.stream().anyMatch(top -> Listing.contains(top, step.other()))) {
        given.addAll(published);
      }
      boolean writes = Set.of(Operation.WRITE, Operation.OVERWRITE).contains(step.operation());
      if (writes && isGiven(target(step.path(), before))) {
        given.add((long) step.number());
      }
      if (publishesObject(step, before)) {
        given.add(before.live.get(step.path()));
      }
      // As in POSIX, a move into a shared directory shares what its modes allow.
      if (step.operation() == Operation.MOVE && isGiven(parent(step.other()))) {
        given.addAll(before.liveAt(step.path()));
        after.all.forEach(
            (path, file) -> {
              if (Listing.contains(step.other(), path)) {
                given.add(file);
              }
            });
      }
      List<String> unknown =
          after.all.keySet().stream().filter(path -> !known.contains(after.all.get(path))).toList();
      for (String path : readable(unknown)) {
        long file = after.all.get(path);
        assertThat(given).as("%s can read %s", name, path).contains(file);
        assertThat(client.readAll(path)).isEqualTo(Step.contents(file));
        known.add(file);
      }
    }

    /** Tries several files at a time, since every step repeats this for hundreds of them. */
    private List<String> readable(List<String> paths) {
      return paths.stream()
          .gather(
              Gatherers.mapConcurrent(
                  16,
                  path -> {
                    try {
                      return may(path, SandstoreClient.READ) ? List.of(path) : List.<String>of();
                    } catch (IOException e) {
                      throw new UncheckedIOException(e);
                    }
                  }))
          .flatMap(List::stream)
          .toList();
    }

    /** As in S3, a copy to another bucket shares an object that only its bucket has guarded. */
    private boolean publishesObject(Step step, Listing before) throws IOException {
      if (step.front() != Step.FrontEnd.S3
          || step.operation() != Operation.COPY
          || !isGiven(target(step.other(), before))) {
        return false;
      }
      for (String path = step.path(); !parent(path).isEmpty(); path = parent(path)) {
        if ((fronts.admin.stat(path).mode() & 077) == 0) {
          return false;
        }
      }
      return true;
    }

    /** Returns the path whose permissions decide about a file that is written. */
    private static String target(String path, Listing before) {
      return before.live.containsKey(path) ? path : parent(path);
    }

    private boolean isGiven(String path) {
      return open.contains(path) && shared.stream().anyMatch(top -> Listing.contains(top, path));
    }

    void noteOpenPaths(Listing listing) throws IOException {
      open.clear();
      for (String path : listing.directories) {
        if ((shared.contains(path) || open.contains(parent(path)))
            && may(path, SandstoreClient.EXECUTE)) {
          open.add(path);
        }
      }
      for (String path : listing.live.keySet()) {
        if (open.contains(parent(path)) && may(path, SandstoreClient.READ)) {
          open.add(path);
        }
      }
    }

    private boolean may(String path, int access) throws IOException {
      try {
        if (access == SandstoreClient.READ) {
          client.readAll(path);
        } else {
          client.access(path, access);
        }
        return true;
      } catch (PosixException e) {
        assertThat(e.errno()).as(path).isEqualTo(Errno.EACCES);
        return false;
      }
    }

    @Override
    public void close() throws IOException {
      client.close();
    }
  }

  private static String parent(String path) {
    return path.substring(0, path.lastIndexOf('/'));
  }

  @ParameterizedTest
  @MethodSource("seeds")
  void everyByteThatNoOperationNamedCanStillBeHad(long seed) throws Exception {
    Set<Long> owed = new HashSet<>();
    Set<Long> inNamedSnapshots = new HashSet<>();
    new Sequence(fronts, seed)
        .run(
            (step, succeeded, before, after) -> {
              if (succeeded) {
                if (step.operation() == Operation.SNAPSHOT) {
                  inNamedSnapshots.addAll(before.liveAt(step.path()));
                }
                for (long victim : victims(step, before)) {
                  if (!inNamedSnapshots.contains(victim)) {
                    owed.remove(victim);
                  }
                }
              }
              owed.addAll(after.live.values());
              assertThat(after.lasting.values()).containsAll(owed);
            });

    Map<Long, String> places = new HashMap<>();
    new Listing(fronts.admin).lasting.forEach((path, file) -> places.put(file, path));
    assertThat(owed).hasSizeGreaterThan(10);
    for (long file : owed) {
      assertThat(fronts.admin.readAll(places.get(file))).isEqualTo(Step.contents(file));
    }
  }

  /** Returns the files that a step names for removal, of which no other live copy remains. */
  private static List<Long> victims(Step step, Listing before) {
    List<String> named =
        switch (step.operation()) {
          case OVERWRITE, DELETE, DELETE_TREE, DISCARD -> List.of(step.path());
          case COPY -> List.of(step.other());
          default -> List.of();
        };
    Map<String, Long> remaining = new HashMap<>(before.live);
    named.forEach(top -> remaining.keySet().removeIf(path -> Listing.contains(top, path)));
    return before.live.values().stream().filter(file -> !remaining.containsValue(file)).toList();
  }
}
