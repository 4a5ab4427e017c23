package io.sandstore.compare;

import com.google.protobuf.ByteString;
import io.sandstore.experiment.internal.runner.ResidentMemory;
import io.sandstore.experiment.internal.runner.Run;
import io.sandstore.experiment.internal.runner.Runner;
import io.sandstore.experiment.internal.runner.Runner.Rounds;
import io.sandstore.host.jvm.FileDisk;
import io.sandstore.host.jvm.JvmHost;
import io.sandstore.namespace.FeatureLevel;
import io.sandstore.namespace.Namespace;
import io.sandstore.replication.BlockPlane;
import io.sandstore.replication.Profile;
import io.sandstore.replication.Settings;
import io.sandstore.replication.Site;
import io.sandstore.replication.SortedStore;
import io.sandstore.replication.StateMachine;
import io.sandstore.replication.Traffic;
import io.sandstore.replication.ViewsInMemory;
import io.sandstore.wire.AllocateBlocks;
import io.sandstore.wire.Batch;
import io.sandstore.wire.Command;
import io.sandstore.wire.Compound;
import io.sandstore.wire.Configuration;
import io.sandstore.wire.Identity;
import io.sandstore.wire.Location;
import io.sandstore.wire.Member;
import io.sandstore.wire.Mkdir;
import io.sandstore.wire.NewExtent;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.Publish;
import io.sandstore.wire.Query;
import io.sandstore.wire.RaiseBlockFloor;
import io.sandstore.wire.ReadDirectory;
import io.sandstore.wire.RunSchedule;
import io.sandstore.wire.SetSchedule;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Locale;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import org.jspecify.annotations.NullMarked;

/**
 * Fills the state machine of one profile with packed one-byte files, without a log or a network.
 * Snapshots follow a node's rule. Measures at 1 and 3 times each power of ten. In the mode {@code
 * single}, each file has its own block, and a snapshot schedule covers them.
 */
@NullMarked
final class StateMachineScale {
  private static final int FILES_PER_DIRECTORY = 1000;
  private static final long SNAPSHOT_BYTES = 64 << 20;
  private static final long EVERY_MS = 10_000;
  private static final int HEAP_BYTES_PER_FILE_MAX = 12;

  /** Blocks of this size fill one segment shortly before there are three million. */
  private static final int SINGLE_BYTES = 48;

  private final Profile profile;
  private final Site site;
  private final BlockPlane blocks;
  private final Path snapshot;
  private final Random random = new Random(1);
  private Optional<SortedStore> store = Optional.empty();
  private Namespace namespace;
  private Future<?> writing = CompletableFuture.completedFuture(true);
  private boolean single;
  private long files;
  private long index;
  private long effort;

  private StateMachineScale(Profile profile, Path directory) throws IOException {
    this.profile = profile;
    this.site =
        new Site(
            JvmHost.create(2),
            new FileDisk(directory),
            Identity.newBuilder().setName("n").setMemberId(1).build(),
            Settings.of(profile.keys(), System.getenv()),
            new NoTraffic(),
            new ViewsInMemory());
    this.blocks = profile.blocks(site);
    this.snapshot = directory.resolve("snapshot");
    this.namespace = open();
  }

  /** Takes a profile, an empty directory, the number of files, and optionally {@code single}. */
  public static void main(String[] args) throws Exception {
    Path directory = Files.createDirectories(Path.of(args[1]));
    boolean single = args.length > 3;
    Runner runner = new Runner("state-machine-scale-" + (single ? args[3] : args[0]), directory);
    StateMachineScale scale = new StateMachineScale(Profile.named(args[0]), directory);
    long total = Long.parseLong(args[2]);
    if (single) {
      scale.prepareSingle(total);
    }
    for (long mark = 100_000; mark <= total; mark = mark % 3 == 0 ? mark / 3 * 10 : mark * 3) {
      long goal = mark;
      runner.run(
          Rounds.ONE,
          String.format(Locale.ROOT, "%,d files", goal),
          (_, run) -> scale.grow(goal, run));
    }
    scale.store.ifPresent(SortedStore::close);
    System.out.print(runner.tables());
    System.exit(0);
  }

  private Namespace open() throws IOException {
    store.ifPresent(SortedStore::close);
    store = profile.metadata(site);
    Namespace opened =
        new Namespace(
            blocks.sink(),
            blocks.whereabouts(),
            FeatureLevel.newest(),
            FeatureLevel.newest(),
            Optional.empty(),
            store);
    opened.configure(
        Configuration.newBuilder().addMembers(Member.newBuilder().setId(1).setName("n")).build());
    return opened;
  }

  private void grow(long goal, Run run) throws Exception {
    long before = files;
    long start = System.nanoTime();
    for (; files < goal; files += FILES_PER_DIRECTORY) {
      String path = "/" + files / FILES_PER_DIRECTORY;
      if (single) {
        addOneByOne(path);
      } else {
        addDirectory(path);
      }
      if (effort >= (writing.isDone() ? 1 : 2) * SNAPSHOT_BYTES) {
        startSnapshot();
      }
    }
    run.record(
        "add", "files/s", 1e9 * (double) (files - before) / (double) (System.nanoTime() - start));
    run.record("reopen", "ms", (double) reopen());
    run.record("peak memory", "MiB", ResidentMemory.peakMebibytes(ProcessHandle.current()));
    if (single) {
      measureHeap(run);
    }
  }

  private void measureHeap(Run run) throws IOException {
    double perFile = (double) (namespace.bytes() + blocks.indexBytes()) / (double) files;
    run.record("counted heap per file", "bytes", perFile);
    System.gc();
    Runtime runtime = Runtime.getRuntime();
    run.record("live heap", "MB", (double) (runtime.totalMemory() - runtime.freeMemory()) / 1e6);
    if (perFile > HEAP_BYTES_PER_FILE_MAX) {
      throw new IOException(
          "a file takes %.1f bytes of heap, not %d at most"
              .formatted(perFile, HEAP_BYTES_PER_FILE_MAX));
    }
  }

  /** The snapshots have the directories, so each new name saves a row. */
  private void prepareSingle(long total) throws IOException {
    single = true;
    for (long i = 0; i < total / FILES_PER_DIRECTORY; i++) {
      apply(
          Command.newBuilder().setMkdir(Mkdir.newBuilder().setLocation(at("/" + i)).setMode(0755)));
    }
    apply(
        Command.newBuilder()
            .setHeapBytesMax(1 << 20)
            .setSetSchedule(
                SetSchedule.newBuilder()
                    .setDirectory(at("/"))
                    .setEveryMs(EVERY_MS)
                    .setKeepMs(500 * EVERY_MS)));
  }

  /** The block floor never rises, as if all files were written within the grace period. */
  private void addOneByOne(String path) throws IOException {
    apply(
        Command.newBuilder()
            .setHeapBytesMax(1 << 20)
            .setRunSchedule(RunSchedule.newBuilder().setDirectory(1).setEveryMs(EVERY_MS)));
    long first =
        apply(
                Command.newBuilder()
                    .setAllocateBlocks(AllocateBlocks.newBuilder().setCount(FILES_PER_DIRECTORY)))
            .getValue();
    long where = blocks.whereabouts().everywhere(namespace.configuration());
    for (long block = first; block < first + FILES_PER_DIRECTORY; block++) {
      blocks.sink().stage(block, new byte[SINGLE_BYTES]);
      blocks.sink().writeStaged();
      Location to = at(path + "/" + Long.toHexString(random.nextLong()) + ".jpg");
      apply(
          Command.newBuilder()
              .setCompound(
                  Compound.newBuilder()
                      .setAtomic(true)
                      .setBlock(
                          NewExtent.newBuilder()
                              .setBlock(block)
                              .setLength(SINGLE_BYTES)
                              .setWhere(where))
                      .addSteps(
                          Compound.Step.newBuilder()
                              .setPublish(Publish.newBuilder().setTo(to).setMode(0644))
                              .setBlockLength(SINGLE_BYTES))));
    }
  }

  private long reopen() throws Exception {
    startSnapshot();
    writing.get();
    long start = System.nanoTime();
    namespace = open();
    try (InputStream in = Files.newInputStream(snapshot)) {
      namespace.restore(in);
    }
    long millis = (System.nanoTime() - start) / 1_000_000;
    Location directory = at("/" + random.nextLong(files / FILES_PER_DIRECTORY));
    Query listing =
        Query.newBuilder()
            .setReadDirectory(ReadDirectory.newBuilder().setLocation(directory))
            .build();
    if (namespace.ask(listing).getEntriesCount() != FILES_PER_DIRECTORY) {
      throw new IOException(directory.getPath() + " has lost files");
    }
    return millis;
  }

  private void addDirectory(String path) throws Exception {
    apply(Command.newBuilder().setMkdir(Mkdir.newBuilder().setLocation(at(path)).setMode(0755)));
    long block =
        apply(Command.newBuilder().setAllocateBlocks(AllocateBlocks.newBuilder().setCount(1)))
            .getValue();
    apply(Command.newBuilder().setRaiseBlockFloor(RaiseBlockFloor.newBuilder().setFloor(block)));
    Compound.Builder pack =
        Compound.newBuilder()
            .setAtomic(true)
            .setBlock(
                NewExtent.newBuilder()
                    .setBlock(block)
                    .setLength(FILES_PER_DIRECTORY)
                    .setWhere(blocks.whereabouts().everywhere(namespace.configuration())));
    for (int i = 0; i < FILES_PER_DIRECTORY; i++) {
      Location to = at(path + "/" + Long.toHexString(random.nextLong()) + ".jpg");
      pack.addSteps(
          Compound.Step.newBuilder()
              .setPublish(Publish.newBuilder().setTo(to).setMode(0644))
              .setBlockOffset(i)
              .setBlockLength(1));
    }
    apply(Command.newBuilder().setCompound(pack));
  }

  private Outcome apply(Command.Builder command) throws IOException {
    Batch batch =
        Batch.newBuilder().setTimeMs(System.currentTimeMillis()).addCommands(command).build();
    Outcome outcome = namespace.apply(++index, batch).getFirst();
    effort += namespace.effort(1) + batch.getSerializedSize();
    if (outcome.hasFault() || outcome.getStepsList().stream().anyMatch(Outcome::hasFault)) {
      throw new IOException("a command failed: " + outcome);
    }
    return outcome;
  }

  private void startSnapshot() throws Exception {
    writing.get();
    effort = 0;
    StateMachine.Frozen frozen = namespace.freeze();
    FutureTask<Boolean> task =
        new FutureTask<>(
            () -> {
              try (frozen;
                  OutputStream out = Files.newOutputStream(snapshot)) {
                frozen.writeTo(out);
                frozen.published();
              }
              return true;
            });
    writing = task;
    Thread.ofPlatform().start(task);
  }

  private static final class NoTraffic implements Traffic {
    @Override
    public void cast(String to, ByteString message) {}

    @Override
    public Optional<ByteString> call(String to, ByteString request, ByteBuffer payload) {
      return Optional.empty();
    }
  }

  private static Location at(String path) {
    return Location.newBuilder().setPath(path).build();
  }
}
