package io.sandstore.programs;

import io.sandstore.devcluster.LocalCluster;
import io.sandstore.experiment.internal.runner.Run;
import io.sandstore.experiment.internal.runner.Runner;
import io.sandstore.experiment.internal.runner.Runner.Rounds;
import io.sandstore.replication.Profile;
import java.io.IOException;
import java.net.URI;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code make programs}: programs that nobody here wrote, in a cluster and beside it. */
@Command(
    name = "programs",
    description =
        "Runs programs that only know java.nio.file in a local directory and in a cluster of three "
            + "processes, in turns. Fails if one comes to something else there.",
    mixinStandardHelpOptions = true)
public final class Programs implements Callable<Integer> {

  private record Place(String name, Path root, Findings findings) {}

  @Option(names = "--rounds", description = "measured rounds (default: 3)")
  int rounds = 3;

  @Option(names = "--documents", description = "in Lucene's index (default: 20000)")
  int documents = 20_000;

  @Option(names = "--searches", description = "in it (default: 500)")
  int searches = 500;

  @Option(names = "--files", description = "in the trees of the others (default: 300)")
  int files = 300;

  @Option(names = "--only", description = "programs whose name has this in it")
  String only = "";

  @Option(names = "--profile", description = "of the nodes, or its file (default: raft)")
  String profile = "raft";

  @Option(names = "--dir", description = "where data goes (default: ${DEFAULT-VALUE})")
  Path directory = Path.of("target/programs-data");

  @Option(names = "--port", description = "the nodes have the three behind it (default: 9470)")
  int port = 9470;

  public static void main(String[] args) {
    System.exit(new CommandLine(new Programs()).execute(args));
  }

  @Override
  public Integer call() throws Exception {
    Path here = directory.toAbsolutePath();
    LocalCluster.wipe(here);
    Path local = Files.createDirectories(here.resolve("local"));
    LocalCluster cluster =
        new LocalCluster(
            here.resolve("cluster"),
            port,
            Profile.localEnvironment(profile, Map.of("SANDSTORE_RESERVE_MB", "128")));
    try {
      cluster.startAll();
      cluster.awaitPrimary(3, Duration.ofSeconds(60));
      URI uri = URI.create("sand://" + cluster.seeds() + "/");
      try (FileSystem sand = FileSystems.newFileSystem(uri, Map.of())) {
        return compare(local, sand.getPath("/"));
      }
    } finally {
      cluster.stopAll();
      LocalCluster.wipe(here);
    }
  }

  private List<Program> programs() {
    List<Program> all = new ArrayList<>();
    for (Lucene.Access access : Lucene.Access.values()) {
      all.add(new Lucene(access, documents, searches));
    }
    all.add(Archives.compress(files));
    all.add(Archives.zipfs(files));
    all.add(new Sftp(files));
    all.add(new Git(files, 10));
    all.add(new Javac(files));
    return all.stream().filter(program -> program.name().contains(only)).toList();
  }

  private int compare(Path local, Path sand) throws Exception {
    int different = 0;
    Runner runner = new Runner("programs", local, "local");
    for (Program program : programs()) {
      Findings here = new Findings();
      Findings there = new Findings();
      List<Place> places =
          List.of(new Place("local", local, here), new Place("cluster", sand, there));
      runner.compare(
          new Rounds(1, rounds), places, Place::name, (place, run) -> measure(program, place, run));
      if (!here.sameAs(there)) {
        different++;
        System.out.printf(
            "  DIFFERENT%n  local:   %s%n  cluster: %s%n", here.results(), there.results());
      }
    }
    System.out.println(runner.tables());
    System.out.printf(
        "%d of %d programs came to the same%n", programs().size() - different, programs().size());
    return different == 0 ? 0 : 1;
  }

  private static void measure(Program program, Place place, Run run) throws IOException {
    Findings findings = place.findings();
    findings.times().clear();
    Path own = Files.createDirectory(place.root().resolve("work"));
    try {
      program.run(own, findings);
    } catch (Exception e) {
      findings.failed(e);
    }
    for (var part : findings.times().entrySet()) {
      run.record(program.name() + ": " + part.getKey(), "ms", part.getValue().toNanos() / 1e6);
    }
    Trees.remove(own);
  }
}
