package io.sandstore.checks;

import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.classes;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noMembers;
import static com.tngtech.archunit.library.Architectures.layeredArchitecture;
import static com.tngtech.archunit.library.dependencies.SlicesRuleDefinition.slices;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import com.tngtech.archunit.base.DescribedPredicate;
import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.library.dependencies.SliceAssignment;
import com.tngtech.archunit.library.dependencies.SliceIdentifier;
import io.sandstore.namespace.CommandLevels;
import io.sandstore.namespace.FeatureLevel;
import io.sandstore.namespace.Semantics;
import io.sandstore.wire.Header;
import io.sandstore.wire.Member;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.LockSupport;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import java.util.zip.CRC32C;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** Who may know whom, and what may be called where, over all that ships. */
class ArchitectureTest {

  private static final Path ROOT = Path.of("../..");

  /** The groups of modules, each with the other groups that its shipped code may use. */
  private static final Map<String, Set<String>> GROUPS =
      Map.of(
          "core", Set.of(),
          "server", Set.of("core"),
          "clients", Set.of("core"),
          "tools", Set.of("core", "server", "clients"),
          "testing", Set.of("core", "server", "clients", "tools"));

  /** The log that has a leader, and its profile. */
  private static final String[] RAFT = {"io.sandstore.raft..", "io.sandstore.profile.."};

  private static final String RAFTS_ROLES = "(?i).*(leader|follower).*";
  private static final Pattern LEADER = Pattern.compile("(?i)leader");

  /** Where a text says that Raft's leader is meant. */
  private static final String EXPLAINED = "of Raft: the leader";

  private static final List<String> SAID_IN =
      List.of(
          "bin",
          "clients",
          "core",
          "deploy",
          "extensions",
          "server/blocks",
          "server/control",
          "server/namespace",
          "server/node",
          "testing",
          "tools",
          "Dockerfile",
          "Makefile",
          "README.md");

  private static final Pattern TEXT =
      Pattern.compile("(/src/.*|\\.(sh|md|ya?ml|json|env|xml)|^bin/.*|^Dockerfile|^Makefile)$");

  /**
   * Raft's own messages, its tests and the faults planted into it; etcd, which has a leader; this.
   */
  private static final Pattern OF_RAFT =
      Pattern.compile(
          "(^|/)(target|node_modules)/|/raft\\.proto$|/io/sandstore/raft/|/Planted\\w+Test\\.java$"
              + "|/EtcdContender\\.java$|/kubernetes/control-plane\\.sh$|/ArchitectureTest\\.java$");

  private static final String CLIENT_INTERNAL = "io.sandstore.client.internal.";

  private static final Pattern FRONT_END =
      Pattern.compile("io\\.sandstore\\.(cli|console|mcp|csi|s3|mount)\\..*");

  /**
   * The internal types of the client that front ends may use. For anything else they call the
   * client's API, or the libraries {@code trees} and {@code workspaces}.
   */
  private static final List<String> OPEN_TO_FRONT_ENDS =
      List.of(
          // Paging.
          "DirectoryCursor",
          // A client's parts, its cluster's level, and its successor in a long-running process.
          "metadata.ClientParts",
          "transport.ClusterLevel",
          "ClusterTracker",
          "session.HandoverState",
          // The local files of a write-back mount.
          "writeback.JournalFile",
          "writeback.JournalContents",
          // Trees: walk, change in batches, delete, and replace a file.
          "tree.TreeWalk",
          "tree.TreeEntry",
          "tree.StepBatch",
          "tree.TreeDelete",
          "tree.SteppedDelete",
          "tree.AtomicFile",
          // Undo snapshots.
          "tree.Protection",
          "tree.AutomaticSnapshots",
          "tree.SnapshotRestore",
          // Merges of clones.
          "merge.Landed");

  /** Captures the top-level type of an import. */
  private static final Pattern IMPORT =
      Pattern.compile(
          "^import (?:static )?(io\\.sandstore(?:\\.[a-z0-9]+)+\\.[A-Z]\\w*)", Pattern.MULTILINE);

  private static JavaClasses all;

  /** The last module's tests see what all the others were compiled to. */
  @BeforeAll
  static void read() throws IOException {
    List<Path> classes = new ArrayList<>();
    for (String group : GROUPS.keySet()) {
      modules(group).stream()
          .filter(
              module -> !module.endsWith("wire")) // generated, large, and exempt from every rule
          .map(module -> module.resolve("target/classes"))
          .filter(Files::exists)
          .forEach(classes::add);
    }
    all = OwnClasses.in(classes);
    assertThat(all.contain("io.sandstore.chaos.Chaos")).as("the modules are compiled").isTrue();
  }

  /** Frees the heap for the other checks in this JVM. */
  @AfterAll
  static void releaseClasses() {
    all = null;
  }

  private static List<Path> modules(String group) throws IOException {
    try (Stream<Path> modules = Files.list(ROOT.resolve(group))) {
      return modules.filter(module -> Files.exists(module.resolve("pom.xml"))).toList();
    }
  }

  /** A module can only use what its POM names, so this covers its tests as well. */
  @Test
  void modulesDependOnlyOnTheirOwnAndLowerGroups() throws IOException {
    Map<String, String> groupOfModule = new TreeMap<>();
    for (String group : GROUPS.keySet()) {
      modules(group).forEach(module -> groupOfModule.put(module.getFileName().toString(), group));
    }
    Pattern artifact = Pattern.compile("<artifactId>sandstore-([a-z0-9]+)</artifactId>");
    for (Map.Entry<String, String> module : groupOfModule.entrySet()) {
      String group = module.getValue();
      String pom =
          Files.readString(ROOT.resolve(group).resolve(module.getKey()).resolve("pom.xml"));
      assertThat(artifact.matcher(pom).results().map(found -> found.group(1)))
          .as("dependencies of %s/%s", group, module.getKey())
          .isNotEmpty()
          .allMatch(
              name ->
                  groupOfModule.get(name).equals(group)
                      || GROUPS.get(group).contains(groupOfModule.get(name)));
    }
  }

  /** With the rule above, this also keeps JGit off the class path of every server module. */
  @Test
  void jgitStaysOutOfCoreAndServerModules() throws IOException {
    assertThat(ROOT.resolve("clients/client/pom.xml")).content().contains("org.eclipse.jgit");
    for (String group : List.of("core", "server")) {
      for (Path module : modules(group)) {
        assertThat(module.resolve("pom.xml")).content().doesNotContain("org.eclipse.jgit");
      }
    }
    noClasses()
        .that()
        .resideOutsideOfPackage("io.sandstore.client.internal.merge..")
        .and()
        .haveNameNotMatching(".*\\.UnifiedDiff(\\$.*)?")
        .should()
        .dependOnClassesThat()
        .resideInAPackage("org.eclipse.jgit..")
        .check(all);
  }

  @Test
  void dependenciesGoOneWay() {
    layeredArchitecture()
        .consideringOnlyDependenciesInLayers()
        .layer("host")
        .definedBy("io.sandstore.host..")
        .layer("rpc")
        .definedBy("io.sandstore.rpc..")
        .layer("replication")
        .definedBy("io.sandstore.replication..", "io.sandstore.component..")
        .layer("raft")
        .definedBy("io.sandstore.raft..")
        .layer("chain")
        .definedBy("io.sandstore.chain..")
        .layer("block")
        .definedBy("io.sandstore.block..")
        .layer("rocksdb")
        .definedBy("io.sandstore.rocksdb..")
        .layer("profile")
        .definedBy("io.sandstore.profile..")
        .layer("namespace")
        .definedBy("io.sandstore.namespace..")
        .layer("config")
        .definedBy("io.sandstore.config..")
        .layer("node")
        .definedBy("io.sandstore.node..")
        .layer("client")
        .definedBy("io.sandstore.client..")
        .layer("trees")
        .definedBy("io.sandstore.trees..")
        .layer("trees")
        .definedBy("io.sandstore.trees..")
        .layer("workspaces")
        .definedBy("io.sandstore.workspaces..")
        .layer("web")
        .definedBy("io.sandstore.web..")
        .layer("console")
        .definedBy("io.sandstore.console..")
        .layer("manifests")
        .definedBy("io.sandstore.manifests..")
        .layer("measures")
        .definedBy("io.sandstore.bench..", "io.sandstore.devcluster..", "io.sandstore.testkit..")
        .layer("mount")
        .definedBy("io.sandstore.mount..")
        .layer("csi")
        .definedBy("io.sandstore.csi..")
        .layer("s3")
        .definedBy("io.sandstore.s3..")
        .layer("mcp")
        .definedBy("io.sandstore.mcp..")
        .layer("backup")
        .definedBy("io.sandstore.backup..")
        .layer("programs")
        .definedBy(
            "io.sandstore.control..",
            "io.sandstore.etcd..",
            "io.sandstore.kubernetes..",
            "io.sandstore.cli..",
            "io.sandstore.sim..",
            "io.sandstore.chaos..",
            "io.sandstore.experiment..")
        .whereLayer("host")
        .mayNotAccessAnyLayer()
        .whereLayer("rpc")
        .mayOnlyAccessLayers("host")
        .whereLayer("replication")
        .mayOnlyAccessLayers("host", "rpc")
        .whereLayer("raft")
        .mayOnlyAccessLayers("host", "rpc", "replication")
        .whereLayer("chain")
        .mayOnlyAccessLayers("host", "rpc", "replication")
        .whereLayer("block")
        .mayOnlyAccessLayers("host", "rpc", "replication")
        .whereLayer("profile")
        .mayOnlyAccessLayers("host", "replication", "block", "raft", "chain", "rocksdb")
        .whereLayer("rocksdb")
        .mayOnlyAccessLayers("host", "replication")
        .whereLayer("namespace")
        .mayOnlyAccessLayers("host", "replication")
        .whereLayer("config")
        .mayOnlyAccessLayers("rpc", "replication")
        .whereLayer("node")
        .mayOnlyAccessLayers("host", "rpc", "replication", "namespace", "config")
        .whereLayer("client")
        .mayOnlyAccessLayers("host", "rpc")
        .whereLayer("trees")
        .mayOnlyAccessLayers("host", "rpc", "client")
        .whereLayer("trees")
        .mayOnlyAccessLayers("host", "rpc", "client")
        .whereLayer("workspaces")
        .mayOnlyAccessLayers("host", "rpc", "client", "trees")
        .whereLayer("web")
        .mayOnlyAccessLayers("host")
        .whereLayer("console")
        .mayOnlyAccessLayers("host", "rpc", "client", "trees", "workspaces", "s3", "web")
        .whereLayer("console")
        .mayOnlyBeAccessedByLayers("programs")
        .whereLayer("manifests")
        .mayOnlyAccessLayers("host", "replication", "config")
        .whereLayer("manifests")
        .mayOnlyBeAccessedByLayers("programs")
        .whereLayer("measures")
        .mayOnlyAccessLayers("host", "rpc", "client", "trees")
        .whereLayer("mount")
        .mayOnlyAccessLayers("host", "rpc", "client")
        .whereLayer("mount")
        .mayOnlyBeAccessedByLayers("programs")
        .whereLayer("mcp")
        .mayOnlyAccessLayers("host", "rpc", "client", "trees", "workspaces")
        .whereLayer("csi")
        .mayOnlyAccessLayers("host", "rpc", "client")
        .whereLayer("backup")
        .mayOnlyAccessLayers("host", "rpc", "client", "trees", "trees")
        .whereLayer("s3")
        .mayOnlyAccessLayers("host", "rpc", "client", "backup", "trees", "workspaces")
        .whereLayer("s3")
        .mayOnlyBeAccessedByLayers("console", "programs")
        .whereLayer("node")
        .mayOnlyBeAccessedByLayers("programs")
        .check(all);
  }

  /** A test for the floor's own level is a branch for the levels below it. */
  @Test
  void onlyTheTablesOfLevelsNameThoseUpToTheFloor() {
    List<String> old =
        Stream.of(FeatureLevel.values())
            .filter(FeatureLevel.FLOOR::includes)
            .map(Enum::name)
            .toList();
    noClasses()
        .that()
        .doNotBelongToAnyOf(FeatureLevel.class, Semantics.class, CommandLevels.class)
        .should()
        .accessFieldWhere(
            DescribedPredicate.describe(
                "it is a feature level up to the floor",
                access ->
                    access.getTargetOwner().isEquivalentTo(FeatureLevel.class)
                        && old.contains(access.getName())))
        .check(all);
  }

  /** What replicates the log, and where blocks lie, is the profile's choice and nobody else's. */
  @Test
  void onlyProfilesKnowWhatTheyAreMadeOf() {
    noClasses()
        .that()
        .resideOutsideOfPackages(
            "io.sandstore.raft..",
            "io.sandstore.chain..",
            "io.sandstore.block..",
            "io.sandstore.profile..")
        .and()
        .doNotHaveFullyQualifiedName("io.sandstore.sim.ComponentCheck") // checks a profile's parts
        .should()
        .dependOnClassesThat()
        .resideInAnyPackage(
            "io.sandstore.raft..",
            "io.sandstore.chain..",
            "io.sandstore.block..",
            "io.sandstore.profile..")
        .check(all);
  }

  @Test
  void zstdUsesOnlyWhatAnOutsideComponentHas() {
    classes()
        .that()
        .resideInAPackage("io.sandstore.zstd..")
        .should()
        .onlyDependOnClassesThat()
        .resideInAnyPackage(
            "io.sandstore.zstd..",
            "io.sandstore.component..",
            "com.github.luben..",
            "java..",
            "org.jspecify..")
        .check(all);
  }

  /** The state machine's facade sits on top of its package. */
  @Test
  void noOtherClassOfItsPackageDependsOnNamespace() {
    String namespace = "io\\.sandstore\\.namespace\\.Namespace(\\$.*)?";
    noClasses()
        .that()
        .resideInAPackage("io.sandstore.namespace..")
        .and()
        .haveNameNotMatching(namespace)
        .should()
        .dependOnClassesThat()
        .haveNameMatching(namespace)
        .check(all);
  }

  @Test
  void leasesAndAdmissionUseOnlyTheirViewsOfTheNamespace() {
    noClasses()
        .that()
        .resideInAnyPackage("..node.internal.lease..", "..node.internal.admission..")
        .should()
        .dependOnClassesThat()
        .haveFullyQualifiedName("io.sandstore.namespace.Namespace")
        .check(all);
  }

  @Test
  void classesOfTheNamespacePackageFormNoCycle() {
    SliceAssignment topLevelClasses =
        new SliceAssignment() {
          @Override
          public SliceIdentifier getIdentifierOf(JavaClass type) {
            return type.getPackageName().startsWith("io.sandstore.namespace")
                ? SliceIdentifier.of(type.getName().replaceFirst("\\$.*", ""))
                : SliceIdentifier.ignore();
          }

          @Override
          public String getDescription() {
            return "the top-level classes of io.sandstore.namespace";
          }
        };
    slices().assignedFrom(topLevelClasses).should().beFreeOfCycles().check(all);
  }

  /** Whoever carries a plane's messages does not read them; the simulation hurts them. */
  @Test
  void onlyAPlaneReadsItsOwnMessages() {
    noClasses()
        .that()
        .resideOutsideOfPackages("io.sandstore.raft..", "io.sandstore.sim..", "io.sandstore.wire..")
        .should()
        .dependOnClassesThat()
        .haveNameMatching("io\\.sandstore\\.wire\\.(RaftMessage|LogEntry|SnapshotChunk).*")
        .check(all);
    noClasses()
        .that()
        .resideOutsideOfPackages("io.sandstore.block..", "io.sandstore.wire..")
        .should()
        .dependOnClassesThat()
        .haveNameMatching("io\\.sandstore\\.wire\\.StoreBlock.*")
        .check(all);
  }

  /** A profile may have no leader: whoever orders commands is the primary. */
  @Test
  void nobodyAboveTheLogIsNamedAfterALeader() {
    noClasses()
        .that()
        .resideOutsideOfPackages(RAFT)
        .should()
        .haveNameMatching(RAFTS_ROLES)
        .check(all);
    noMembers()
        .that()
        .areDeclaredInClassesThat()
        .resideOutsideOfPackages(RAFT)
        .should()
        .haveNameMatching(RAFTS_ROLES)
        .check(all);
  }

  /**
   * Nor does a message, a log line, a key in etcd, a metric, a flow or a comment say it: what
   * people are shown is the same in every profile.
   */
  @Test
  void nobodyAboveTheLogSaysLeader() throws IOException {
    List<String> said = new ArrayList<>();
    int read = 0;
    for (String place : SAID_IN) {
      try (Stream<Path> files = outsideTarget(ROOT.resolve(place))) {
        for (Path file : files.filter(Files::isRegularFile).sorted().toList()) {
          String path = ROOT.relativize(file).toString().replace('\\', '/');
          if (OF_RAFT.matcher(path).find() || !TEXT.matcher(path).find()) {
            continue;
          }
          read++;
          List<String> lines = Files.readAllLines(file, ISO_8859_1); // also what is no text
          for (int i = 0; i < lines.size(); i++) {
            if (LEADER.matcher(lines.get(i)).find() && !lines.get(i).contains(EXPLAINED)) {
              said.add("%s:%d: %s".formatted(path, i + 1, lines.get(i).strip()));
            }
          }
        }
      }
    }
    assertThat(read).as("files read").isGreaterThan(300);
    assertThat(said).isEmpty();
  }

  @Test
  void onlyPlanesKnowSlots() {
    noClasses()
        .that()
        .resideOutsideOfPackages(
            "io.sandstore.block..", "io.sandstore.replication..", "io.sandstore.wire..")
        .should()
        .callMethod(Member.class, "getSlot")
        .check(all);
  }

  /** Chaos and the comparison start the very program, and know it by its name only. */
  @Test
  void nobodyDependsOnTheCommandLine() {
    noClasses()
        .that()
        .resideOutsideOfPackage("io.sandstore.cli..")
        .should()
        .dependOnClassesThat()
        .resideInAPackage("io.sandstore.cli..")
        .check(all);
  }

  /** Bytecode shows the types that calls return, and imports show those of inlined constants. */
  @Test
  void frontEndsUseExactlyTheListedInternalTypesOfTheClient() throws IOException {
    Map<String, Set<String>> used = imports("main");
    for (JavaClass type : all) {
      Set<String> targets = used.computeIfAbsent(topLevel(type), _ -> new TreeSet<>());
      type.getDirectDependenciesFromSelf()
          .forEach(dependency -> targets.add(topLevel(dependency.getTargetClass())));
    }
    used.keySet().removeIf(type -> !FRONT_END.matcher(type).matches());
    Map<String, Set<String>> users = new TreeMap<>();
    used.forEach(
        (user, targets) ->
            targets.stream()
                .filter(target -> target.startsWith(CLIENT_INTERNAL))
                .map(target -> target.substring(CLIENT_INTERNAL.length()))
                .forEach(target -> users.computeIfAbsent(target, _ -> new TreeSet<>()).add(user)));

    List<String> unused = new ArrayList<>(OPEN_TO_FRONT_ENDS);
    unused.removeAll(users.keySet());
    OPEN_TO_FRONT_ENDS.forEach(users::remove);
    assertThat(users).as("types that are not in the list, with their users").isEmpty();
    assertThat(unused).as("entries that no front end uses").isEmpty();
  }

  @Test
  void noTwoSourceFilesImportEachOther() throws IOException {
    Map<String, Set<String>> imports = imports("main", "test");
    List<String> pairs = new ArrayList<>();
    imports.forEach(
        (type, targets) ->
            targets.stream()
                .filter(target -> type.compareTo(target) < 0)
                .filter(target -> imports.getOrDefault(target, Set.of()).contains(type))
                .forEach(target -> pairs.add(type + " and " + target)));
    assertThat(imports).containsKeys("io.sandstore.cli.Main", getClass().getName());
    assertThat(pairs).isEmpty();
  }

  /** Returns the types of Sand Store that each source file imports, by the file's own type. */
  private static Map<String, Set<String>> imports(String... sourceSets) throws IOException {
    List<Path> modules = new ArrayList<>(List.of(ROOT.resolve("deploy")));
    for (String group : GROUPS.keySet()) {
      modules.addAll(modules(group));
    }
    Map<String, Set<String>> imports = new TreeMap<>();
    for (Path module : modules) {
      for (String sourceSet : sourceSets) {
        Path sources = module.resolve("src", sourceSet, "java");
        for (Path file : javaFiles(sources)) {
          String type = sources.relativize(file).toString().replace(".java", "").replace('/', '.');
          Set<String> targets = imports.computeIfAbsent(type, _ -> new TreeSet<>());
          IMPORT.matcher(Files.readString(file)).results().forEach(m -> targets.add(m.group(1)));
        }
      }
    }
    return imports;
  }

  private static List<Path> javaFiles(Path directory) throws IOException {
    if (!Files.exists(directory)) {
      return List.of();
    }
    try (Stream<Path> files = Files.walk(directory)) {
      return files.filter(file -> file.toString().endsWith(".java")).toList();
    }
  }

  /** The tests of other modules create and delete files in {@code target} meanwhile. */
  private static Stream<Path> outsideTarget(Path path) {
    File[] entries = path.endsWith("target") ? null : path.toFile().listFiles();
    return entries == null || Files.isSymbolicLink(path)
        ? Stream.of(path)
        : Stream.of(entries).flatMap(entry -> outsideTarget(entry.toPath()));
  }

  private static String topLevel(JavaClass type) {
    return type.getBaseComponentType().getName().replaceFirst("\\$.*", "");
  }

  @Test
  void frontEndsListOnlySingleDirectoriesWithoutTreeWalk() {
    noClasses()
        .that()
        .resideInAnyPackage(
            "io.sandstore.cli..",
            "io.sandstore.console..",
            "io.sandstore.workspaces..",
            "io.sandstore.mcp..",
            "io.sandstore.csi..",
            "io.sandstore.trees..",
            "io.sandstore.backup..")
        .and()
        .haveNameNotMatching(
            ".*\\.(BackupSource|BrowseTools|ClusterCommand|ClusterTree|EntryTools|FileCommands|FileRoutes|Mirror|Patterns|Restore|VirtualEnvironments|WorkspaceLifecycle)(\\$.*)?")
        .should()
        .accessTargetWhere(
            DescribedPredicate.describe("is readdir", access -> access.getName().equals("readdir")))
        .because("a loop over directories waits for a round trip each, and TreeWalk does not")
        .check(all);
  }

  /** SLF4J prints a warning in a user's program that has no provider. */
  @Test
  void clientLibraryCreatesLoggersThroughLogs() {
    noClasses()
        .that()
        .resideInAnyPackage(
            "io.sandstore.client..",
            "io.sandstore.trees..",
            "io.sandstore.rpc..",
            "io.sandstore.host..")
        .and()
        .doNotHaveFullyQualifiedName("io.sandstore.host.Logs")
        .should()
        .dependOnClassesThat()
        .haveFullyQualifiedName("org.slf4j.LoggerFactory")
        .check(all);
  }

  @Test
  void nothingInANodeKnowsItsDisk() {
    noClasses()
        .that()
        .resideInAnyPackage(
            "io.sandstore.node..",
            "io.sandstore.replication..",
            "io.sandstore.raft..",
            "io.sandstore.chain..",
            "io.sandstore.block..",
            "io.sandstore.namespace..")
        .should()
        .dependOnClassesThat()
        .haveFullyQualifiedName("io.sandstore.host.jvm.FileDisk")
        .check(all);
  }

  @Test
  void timeAndRandomnessComeThroughTheHost() {
    noClasses()
        .that()
        .resideInAnyPackage(
            "io.sandstore.replication..",
            "io.sandstore.raft..",
            "io.sandstore.chain..",
            "io.sandstore.namespace..",
            "io.sandstore.block..",
            "io.sandstore.node..",
            "io.sandstore.profile..",
            "io.sandstore.client..",
            "io.sandstore.trees..",
            "io.sandstore.rpc..")
        .should()
        .callMethod(System.class, "nanoTime")
        .orShould()
        .callMethod(System.class, "currentTimeMillis")
        .orShould()
        .callMethod(Thread.class, "sleep", long.class)
        .orShould()
        .callMethod(CompletableFuture.class, "get", long.class, TimeUnit.class)
        .orShould()
        .callMethod(CompletableFuture.class, "orTimeout", long.class, TimeUnit.class)
        .orShould()
        .callMethod(Semaphore.class, "tryAcquire", long.class, TimeUnit.class)
        .orShould()
        .callMethod(Condition.class, "await", long.class, TimeUnit.class)
        .orShould()
        .callMethod(LockSupport.class, "parkNanos", long.class)
        .orShould()
        .callMethod(Math.class, "random")
        .orShould()
        .callMethod(Thread.class, "ofVirtual")
        .because("a simulation has a clock, threads and a seed of its own: use Host")
        .check(all);
  }

  /** The exact list also shows that the patterns match, and that no exception is obsolete. */
  @Test
  void filesAndSocketsComeThroughTheHost() {
    Pattern simulated =
        Pattern.compile(
            "io\\.sandstore\\.(replication|raft|chain|namespace|block|node|config|profile|client|trees|rpc)\\..*");
    Pattern direct =
        Pattern.compile(
            String.join(
                "|",
                "java\\.nio\\.file\\.Files\\.",
                "java\\.nio\\.channels\\.\\w+\\.open\\(",
                "java\\.io\\.(File(InputStream|OutputStream|Reader|Writer)?|RandomAccessFile)\\.",
                "java\\.util\\.(jar\\.Jar|zip\\.Zip)File\\.",
                "javax?\\.net\\.(ssl\\.)?\\w*Socket(Factory)?\\.",
                "java\\.net\\.(http\\.|URL\\.open|InetAddress\\.get(All)?ByName)",
                "io\\.sandstore\\.(text\\.TextFile\\.read|host\\.jvm\\.(PrivateFiles|FileDisk|TcpNetwork))"));
    Stream<String> callers =
        all.stream()
            .filter(type -> simulated.matcher(type.getName()).matches())
            .flatMap(type -> type.getCodeUnitAccessesFromSelf().stream())
            .filter(call -> direct.matcher(call.getTarget().getFullName()).lookingAt())
            .map(call -> call.getOriginOwner().getName().replaceAll("io\\.sandstore\\.|\\$.*", ""));
    assertThat(callers.distinct())
        .as(
            "classes that use files or sockets directly, which a simulation cannot replace: use Host")
        .containsExactlyInAnyOrder(
            // Load the profile before a node exists.
            "profile.ProfileFile",
            "profile.ProfileFiles",
            // Read this machine's users and groups.
            "client.Identity",
            "client.nio.Principals",
            // The local side of a copy: the user's files, and lists of them that exceed the heap.
            "trees.copy.LocalPartials",
            "trees.copy.LocalSource",
            "trees.copy.LocalTarget",
            "trees.copy.LocalWalk",
            "trees.copy.NameCollisions",
            "trees.copy.Spool",
            // Maps a temporary local copy of a file.
            "client.nio.SandFileChannel",
            // Call Files with paths in the cluster.
            "client.SandUrls",
            "client.nio.SandPath");
  }

  @Test
  void passesOverTheBytesOfBlocksAreCounted() {
    noClasses()
        .that()
        .resideInAnyPackage(
            "io.sandstore.block..",
            "io.sandstore.client..",
            "io.sandstore.trees..",
            "io.sandstore.rpc..")
        .should()
        .dependOnClassesThat()
        .belongToAnyOf(CRC32C.class)
        .because("Crc32c tells of each pass, and ChecksumPassesTest counts them")
        .check(all);
  }

  /**
   * What answers a request has a builder for the server to add to; what another node answered is
   * passed on. Messages without an answer are built where they are queued.
   */
  @Test
  void anAnswersHeaderIsBuiltOnceWhereItIsSent() {
    noClasses()
        .that()
        .resideInAnyPackage(
            "io.sandstore.node..",
            "io.sandstore.block..",
            "io.sandstore.raft..",
            "io.sandstore.namespace..",
            "io.sandstore.replication..")
        .and()
        .haveNameNotMatching("io\\.sandstore\\.node\\..*\\.(QueuedTraffic.*|Router)")
        .should()
        .callMethod(Header.Builder.class, "build")
        .orShould()
        .callMethod(Header.class, "toBuilder")
        .check(all);
    noClasses()
        .that()
        .haveFullyQualifiedName("io.sandstore.node.internal.request.Router")
        .should()
        .callMethod(Header.Builder.class, "build")
        .check(all);
  }

  @Test
  void theCoreOfRaftIsPure() {
    classes()
        .that()
        .haveNameMatching(
            "io\\.sandstore\\.raft\\.(RaftCore|RaftLog|Terms|Leadership|Replication|Rounds|Progress|Outbox)")
        .should()
        .onlyDependOnClassesThat()
        .resideInAnyPackage(
            "io.sandstore.raft..",
            "io.sandstore.replication..",
            "io.sandstore.wire..",
            "java.lang..",
            "java.util",
            "java.util.function..",
            "java.util.random..",
            "java.util.stream..",
            "org.jspecify..",
            "com.google.protobuf..")
        .check(all);
  }

  @Test
  void theCoreOfTheChainIsPure() {
    classes()
        .that()
        .haveNameMatching("io\\.sandstore\\.chain\\.(ChainCore|Downstream|Entries|Leases)")
        .should()
        .onlyDependOnClassesThat()
        .resideInAnyPackage(
            "io.sandstore.chain..",
            "io.sandstore.replication..",
            "io.sandstore.wire..",
            "java.lang..",
            "java.util",
            "java.util.function..",
            "java.util.random..",
            "java.util.stream..",
            "org.jspecify..",
            "com.google.protobuf..")
        .check(all);
  }

  @Test
  void namesSayWhatAThingIs() {
    noClasses()
        .should()
        .haveSimpleNameEndingWith("Manager")
        .orShould()
        .haveSimpleNameEndingWith("Helper")
        .orShould()
        .haveSimpleNameEndingWith("Impl")
        .orShould()
        .haveSimpleNameEndingWith("Util")
        .orShould()
        .haveSimpleNameEndingWith("Utils")
        .check(all);
  }
}
