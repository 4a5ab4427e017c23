package io.sandstore.integration.mount;

import static io.sandstore.integration.mount.PosixCalls.EACCES;
import static io.sandstore.integration.mount.PosixCalls.EEXIST;
import static io.sandstore.integration.mount.PosixCalls.EINVAL;
import static io.sandstore.integration.mount.PosixCalls.EISDIR;
import static io.sandstore.integration.mount.PosixCalls.ELOOP;
import static io.sandstore.integration.mount.PosixCalls.ENAMETOOLONG;
import static io.sandstore.integration.mount.PosixCalls.ENOENT;
import static io.sandstore.integration.mount.PosixCalls.ENOTDIR;
import static io.sandstore.integration.mount.PosixCalls.ENOTEMPTY;
import static io.sandstore.integration.mount.PosixCalls.ENXIO;
import static io.sandstore.integration.mount.PosixCalls.EPERM;
import static io.sandstore.integration.mount.PosixCalls.ROOT;
import static io.sandstore.integration.mount.PosixCalls.as;
import static io.sandstore.integration.mount.PosixCalls.make;
import static io.sandstore.integration.mount.PosixCalls.open;
import static io.sandstore.integration.mount.PosixCalls.remove;
import static io.sandstore.integration.mount.SystemCalls.O_CREAT;
import static io.sandstore.integration.mount.SystemCalls.O_EXCL;
import static io.sandstore.integration.mount.SystemCalls.O_NONBLOCK;
import static io.sandstore.integration.mount.SystemCalls.O_RDONLY;
import static io.sandstore.integration.mount.SystemCalls.O_RDWR;
import static io.sandstore.integration.mount.SystemCalls.O_TRUNC;
import static io.sandstore.integration.mount.SystemCalls.O_WRONLY;
import static io.sandstore.integration.mount.SystemCalls.call;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.integration.mount.PosixCalls.Kind;
import io.sandstore.integration.mount.PosixCalls.PathCall;
import io.sandstore.integration.mount.PosixCalls.User;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * What POSIX and Linux say of each system call, on a mount. The subjects are those of pjdfstest.
 * Each is tried on a directory of this machine as well, so that what is expected here is what Linux
 * does.
 */
@Timeout(value = 120, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag("long")
@Tag("mount")
class MountPosixTest {

  private static final int O_NOFOLLOW = 0400000;
  private static final int O_DIRECTORY = 0200000;

  private static final User ANN = new User(5001, 6001);
  private static final User BOB = new User(5002, 6002);

  /** In a group of Ann's, as a second one. */
  private static final User CAT = new User(5003, 6003, 6001);

  private static final Map<String, Integer> CHECKS = new TreeMap<>();

  @TempDir static Path directory;
  private static MountedCluster cluster;
  private static Path mount;

  @BeforeAll
  @Timeout(value = 180, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
  static void start() throws Exception {
    MountedCluster.assumeMountsAreAllowed(directory);
    cluster = new MountedCluster(directory);
    mount = cluster.mount("mount", "--allow-other");
    call("umask", 0);
    call("chmod", directory.toString(), 0755);
  }

  @AfterAll
  @Timeout(value = 180, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
  static void stop() throws Exception {
    call("umask", 022);
    try (AutoCloseable all = cluster) {
      int sum = CHECKS.values().stream().mapToInt(Integer::intValue).sum();
      System.out.printf("%d checks of system calls on a mount: %s%n", sum, CHECKS);
    }
  }

  private interface Subject {
    void check(PosixCalls calls) throws Exception;
  }

  private static void both(String name, Subject subject) throws Exception {
    List<String> differences = new ArrayList<>();
    for (Path parent : List.of(directory, mount)) {
      Path root =
          Files.createDirectory(parent.resolve((parent == mount ? "mounted " : "local ") + name));
      call("chmod", root.toString(), 0777);
      PosixCalls calls = new PosixCalls(root);
      subject.check(calls);
      differences.addAll(calls.differences());
      CHECKS.put(name, calls.checks());
    }
    assertThat(differences).isEmpty();
  }

  // --- Paths ---

  @Test
  void aPathThatLeadsNowhereIsRefusedByAllCallsAlike() throws Exception {
    both(
        "paths",
        calls -> {
          for (Kind kind : Kind.values()) {
            make(kind, calls.path(kind.name()));
          }
          call("symlink", "loop", calls.path("loop"));
          make(Kind.FILE, calls.path("there"));
          String longest = calls.path("n".repeat(255));
          for (PathCall one : PosixCalls.pathCalls(calls.path("there"), calls.path("free"))) {
            for (Kind kind : Kind.values()) {
              int error = kind == Kind.DIRECTORY || kind == Kind.LINK ? ENOENT : ENOTDIR;
              String path = calls.path(kind.name()) + "/missing/x";
              calls.expect(-error, one.on().applyAsLong(path), "%s below %s", one.name(), kind);
            }
            calls.expect(-ELOOP, one.on().applyAsLong(calls.path("loop/x")), "%s loop", one.name());
            calls.expect(
                -ENAMETOOLONG, one.on().applyAsLong(longest + "n"), "%s 256 bytes", one.name());
            calls.expect(
                -ENAMETOOLONG,
                one.on().applyAsLong(calls.path("./".repeat(2048) + "x")),
                "%s a path of 4096 bytes",
                one.name());
          }
          calls.expect(0, call("mkdir", longest, 0755), "mkdir 255 bytes");
          calls.expect(0, call("rmdir", longest), "rmdir 255 bytes");
        });
  }

  @Test
  void whoMayNotSearchOrWriteADirectoryIsRefused() throws Exception {
    Set<String> names =
        Set.of("link to", "mkdir", "mkfifo", "mknod", "creat", "rename to", "symlink");
    both(
        "directories",
        calls -> {
          make(Kind.FILE, calls.path("there"));
          call("chown", calls.path("there"), ANN.uid(), ANN.gid());
          int number = 0;
          for (User user : List.of(ANN, CAT, BOB)) {
            for (int bits = 0; bits < 8; bits++) {
              int shift = user == ANN ? 6 : user == CAT ? 3 : 0;
              int mode = 0777 & ~(7 << shift) | bits << shift; // the others' bits are not asked
              String path = calls.path("d" + number++);
              call("mkdir", path, 0755);
              make(Kind.FILE, path + "/f");
              call("chown", path, ANN.uid(), ANN.gid());
              call("chmod", path, mode);
              boolean searches = (bits & 1) != 0;
              boolean writes = (bits & 3) == 3;
              long lists = as(user, () -> open(path, O_RDONLY, 0));
              calls.expect((bits & 4) != 0 ? 0 : -EACCES, lists, "list %o of %s", mode, user);
              long looks = as(user, () -> open(path + "/f", O_RDONLY, 0));
              calls.expect(searches ? 0 : -EACCES, looks, "search %o of %s", mode, user);
              long removes = as(user, () -> call("unlink", path + "/f"));
              calls.expect(writes ? 0 : -EACCES, removes, "unlink in %o of %s", mode, user);
              for (PathCall one : PosixCalls.pathCalls(calls.path("there"), calls.path("free"))) {
                if (writes || !names.contains(one.name()) || one.name().equals("link to")) {
                  continue;
                }
                long made = as(user, () -> one.on().applyAsLong(path + "/new"));
                calls.expect(-EACCES, made, "%s in %o of %s", one.name(), mode, user);
              }
            }
          }
        });
  }

  // --- Files ---

  @Test
  void bitsOfOneClassDecideWhoOpensAFile() throws Exception {
    both(
        "open",
        calls -> {
          int number = 0;
          for (User user : List.of(ANN, CAT, BOB, ROOT)) {
            for (int bits = 0; bits < 8; bits++) {
              int shift = user == ANN ? 6 : user == CAT ? 3 : 0;
              int mode = 0777 & ~(7 << shift) | bits << shift;
              String path = calls.path("f" + number++);
              make(Kind.FILE, path);
              call("chown", path, ANN.uid(), ANN.gid());
              call("chmod", path, mode);
              for (int flags : new int[] {O_RDONLY, O_WRONLY, O_RDWR, O_WRONLY | O_TRUNC}) {
                int needs = (flags & 3) == O_RDONLY ? 4 : (flags & 3) == O_WRONLY ? 2 : 6;
                boolean may = user == ROOT || (bits & needs) == needs;
                long result = as(user, () -> open(path, flags, 0));
                calls.expect(may ? 0 : -EACCES, result, "open %o of %o by %s", flags, mode, user);
              }
              long cut = as(user, () -> call("truncate", path, 5L));
              boolean may = user == ROOT || (bits & 2) != 0;
              calls.expect(may ? 0 : -EACCES, cut, "truncate %o by %s", mode, user);
            }
          }
          for (Kind kind : Kind.values()) {
            make(kind, calls.path(kind.name()));
            long exclusive = open(calls.path(kind.name()), O_CREAT | O_EXCL | O_WRONLY, 0644);
            calls.expect(-EEXIST, exclusive, "O_EXCL of %s", kind);
            boolean opens = kind != Kind.DIRECTORY;
            long asDirectory = open(calls.path(kind.name()), O_DIRECTORY | O_NOFOLLOW, 0);
            calls.expect(opens ? -ENOTDIR : 0, asDirectory, "O_DIRECTORY of %s", kind);
          }
          calls.expect(-EISDIR, open(calls.path("DIRECTORY"), O_WRONLY, 0), "write a directory");
          calls.expect(-ELOOP, open(calls.path("LINK"), O_NOFOLLOW, 0), "O_NOFOLLOW");
          calls.expect(-ENXIO, open(calls.path("FIFO"), O_WRONLY | O_NONBLOCK, 0), "no reader");
          calls.expect(-ENXIO, open(calls.path("SOCKET"), O_RDONLY, 0), "open a socket");
        });
  }

  @Test
  void aFileHasTheLengthThatWasSaid() throws Exception {
    both(
        "truncate",
        calls -> {
          String path = calls.path("f");
          make(Kind.FILE, path);
          for (long size : new long[] {0, 1, 4095, 1 << 20, 123_456_789_012L, 7, 0}) {
            calls.expect(0, call("truncate", path, size), "truncate to %d", size);
            calls.expect(size, (long) calls.attributes(path).get("size"), "size of %d", size);
          }
          calls.expect(-EINVAL, call("truncate", path, -1L), "truncate to -1");
          long fd = call("open", path, O_RDONLY, 0);
          calls.expect(-EINVAL, call("ftruncate", (int) fd, 1L), "ftruncate of a reader's");
          call("close", (int) fd);
          fd = call("open", path, O_RDWR, 0);
          calls.expect(0, call("ftruncate", (int) fd, 10L), "ftruncate");
          calls.expect(0, call("fallocate", (int) fd, 0, 5L, 20L), "fallocate");
          calls.expect(25, (long) calls.attributes(path).get("size"), "fallocate extends");
          calls.expect(0, call("fallocate", (int) fd, 1, 5L, 90L), "fallocate, keeping the size");
          calls.expect(25, (long) calls.attributes(path).get("size"), "which is kept");
          calls.expect(-EINVAL, call("fallocate", (int) fd, 0, 0L, 0L), "fallocate of nothing");
          call("close", (int) fd);
          call("mkdir", calls.path("d"), 0755);
          calls.expect(-EISDIR, call("truncate", calls.path("d"), 0L), "truncate a directory");
        });
  }

  // --- Names ---

  @Test
  void whatIsThereIsInTheWayOfWhatIsMade() throws Exception {
    both(
        "make",
        calls -> {
          make(Kind.FILE, calls.path("there"));
          for (Kind old : Kind.values()) {
            String path = calls.path("old " + old);
            calls.expect(0, make(old, path), "make %s", old);
            for (Kind next : Kind.values()) {
              calls.expect(-EEXIST, make(next, path), "make %s over %s", next, old);
            }
            calls.expect(-EEXIST, call("link", calls.path("there"), path), "link over %s", old);
            boolean isDirectory = old == Kind.DIRECTORY;
            long other = call(isDirectory ? "unlink" : "rmdir", path);
            calls.expect(isDirectory ? -EISDIR : -ENOTDIR, other, "the wrong call for %s", old);
            long linked = call("link", path, path + "2");
            calls.expect(isDirectory ? -EPERM : 0, linked, "link %s", old);
            long links = isDirectory ? 2 : (int) calls.attributes(path).get("nlink");
            calls.expect(2, links, "links of %s", old);
            calls.expect(0, remove(old, path), "remove %s", old);
            calls.expect(-ENOENT, remove(old, path), "remove %s twice", old);
          }
          call("mkdir", calls.path("d"), 0755);
          make(Kind.FILE, calls.path("d/f"));
          calls.expect(-ENOTEMPTY, call("rmdir", calls.path("d")), "rmdir with a file in it");
          calls.expect(-EINVAL, call("rmdir", calls.path("d/.")), "rmdir .");
          calls.expect(-ENOTEMPTY, call("rmdir", calls.path("d/..")), "rmdir ..");
        });
  }

  @Test
  void aRenameReplacesWhatIsOfItsKind() throws Exception {
    both(
        "rename",
        calls -> {
          for (Kind from : Kind.values()) {
            for (Kind to : Kind.values()) {
              String source = calls.path(from + " to " + to);
              String target = source + ", target";
              make(from, source);
              make(to, target);
              int error =
                  from == to || (from != Kind.DIRECTORY && to != Kind.DIRECTORY)
                      ? 0
                      : from == Kind.DIRECTORY ? ENOTDIR : EISDIR;
              calls.expect(-error, call("rename", source, target), "rename %s to %s", from, to);
              boolean gone =
                  !Files.exists(Path.of(source), java.nio.file.LinkOption.NOFOLLOW_LINKS);
              calls.expect(error == 0 ? 1 : 0, gone ? 1 : 0, "%s to %s: old name", from, to);
            }
          }
          call("mkdir", calls.path("a"), 0755);
          call("mkdir", calls.path("a/b"), 0755);
          call("mkdir", calls.path("c"), 0755);
          calls.expect(
              -EINVAL, call("rename", calls.path("a"), calls.path("a/b/c")), "into itself");
          calls.expect(-ENOTEMPTY, call("rename", calls.path("c"), calls.path("a")), "over a tree");
          make(Kind.FILE, calls.path("one"));
          call("link", calls.path("one"), calls.path("two"));
          calls.expect(0, call("rename", calls.path("one"), calls.path("two")), "the same file");
          calls.expect(
              2, (int) calls.attributes(calls.path("one")).get("nlink"), "keeps its names");
        });
  }

  @Test
  void inAStickyDirectoryNamesAreTheirOwners() throws Exception {
    both(
        "sticky",
        calls -> {
          int number = 0;
          for (User above : List.of(ANN, BOB)) {
            for (User owner : List.of(ANN, BOB, CAT)) {
              for (User caller : List.of(ANN, CAT, ROOT)) {
                String path = calls.path("d" + number++);
                call("mkdir", path, 0755);
                call("chown", path, above.uid(), above.gid());
                call("chmod", path, 01777);
                long expected = caller == ROOT || caller == above || caller == owner ? 0 : -EPERM;
                for (Kind kind : Kind.values()) {
                  String name = path + "/" + kind;
                  for (String called : List.of("removes", "moves")) {
                    make(kind, name);
                    call("lchown", name, owner.uid(), owner.gid());
                    long result =
                        as(
                            caller,
                            () ->
                                called.equals("moves")
                                    ? call("rename", name, name + "2")
                                    : remove(kind, name));
                    calls.expect(
                        expected,
                        result,
                        "%s %s %s of %s in %s's",
                        caller,
                        called,
                        kind,
                        owner,
                        above);
                    remove(kind, name);
                  }
                }
              }
            }
          }
        });
  }

  // --- Attributes ---

  @Test
  void whatIsMadeBelongsToWhoMadeIt() throws Exception {
    both(
        "owners",
        calls -> {
          for (int above : new int[] {0777, 02777}) {
            String path = calls.path("d%o".formatted(above));
            call("mkdir", path, 0755);
            call("chown", path, 0, BOB.gid());
            call("chmod", path, above);
            for (Kind kind : Kind.values()) {
              if (kind == Kind.CHARACTER || kind == Kind.BLOCK) {
                long refused = as(ANN, () -> make(kind, path + "/" + kind));
                calls.expect(-EPERM, refused, "make %s", kind);
                continue;
              }
              String made = path + "/" + kind;
              calls.expect(0, as(ANN, () -> make(kind, made)), "make %s", kind);
              Map<String, Object> is = calls.attributes(made);
              boolean inherits = above == 02777;
              calls.expect(ANN.uid(), (int) is.get("uid"), "user of %s", kind);
              int gid = inherits ? BOB.gid() : ANN.gid();
              calls.expect(gid, (int) is.get("gid"), "group of %s in %o", kind, above);
              if (kind == Kind.DIRECTORY) {
                int mode = inherits ? 02755 : 0755;
                calls.expect(mode, calls.mode(made), "bits of a directory in %o", above);
              }
            }
          }
        });
  }

  @Test
  void modesAndOwnersAreTheOwnersToChange() throws Exception {
    both(
        "chmod, chown",
        calls -> {
          for (Kind kind : Kind.values()) {
            if (kind == Kind.LINK) {
              continue;
            }
            String path = calls.path(kind.name());
            make(kind, path);
            call("chown", path, CAT.uid(), CAT.gid());
            for (int mode : new int[] {0, 0111, 0644, 01777, 04755, 02775, 07777}) {
              calls.expect(0, as(CAT, () -> call("chmod", path, mode)), "chmod %o %s", mode, kind);
              calls.expect(mode, calls.mode(path), "mode %o of %s", mode, kind);
              calls.expect(-EPERM, as(BOB, () -> call("chmod", path, 0)), "another's %s", kind);
            }
            call("chmod", path, 0755);
            long given = as(CAT, () -> call("chown", path, BOB.uid(), -1));
            calls.expect(-EPERM, given, "give %s away", kind);
            long foreign = as(CAT, () -> call("chown", path, -1, BOB.gid()));
            calls.expect(-EPERM, foreign, "give %s to a group of others", kind);
            long own = as(CAT, () -> call("chown", path, -1, ANN.gid()));
            calls.expect(0, own, "give %s to a group of one's own", kind);
            calls.expect(ANN.gid(), (int) calls.attributes(path).get("gid"), "group of %s", kind);
            call("chown", path, CAT.uid(), BOB.gid());
            as(CAT, () -> call("chmod", path, 02755));
            calls.expect(0755, calls.mode(path), "set-gid of a group of others, %s", kind);
          }
          String file = calls.path("program");
          make(Kind.FILE, file);
          call("chown", file, ANN.uid(), ANN.gid());
          call("chmod", file, 06777);
          as(BOB, () -> call("truncate", file, 1L));
          calls.expect(0777, calls.mode(file), "set-id bits after another's change");
          call("chmod", file, 06777);
          as(ANN, () -> call("chown", file, -1, ANN.gid()));
          calls.expect(0777, calls.mode(file), "set-id bits after chown");
        });
  }

  @Test
  void datesAreThoseOfTheLastChange() throws Exception {
    both(
        "times",
        calls -> {
          String path = calls.path("d");
          String file = calls.path("d/f");
          String other = calls.path("d/g");
          call("mkdir", path, 0755);
          make(Kind.FILE, file);
          // What each does: to the directory's times, the file's change and the file's status.
          changes(calls, path, file, "chmod", "--c", () -> call("chmod", file, 0600));
          changes(calls, path, file, "chown", "--c", () -> call("chown", file, 1, 1));
          changes(calls, path, file, "link", "d-c", () -> call("link", file, other));
          changes(calls, path, file, "unlink of one name", "d-c", () -> call("unlink", other));
          changes(calls, path, file, "truncate", "-mc", () -> call("truncate", file, 9L));
          changes(calls, path, file, "mkdir", "d--", () -> call("mkdir", other, 0755));
          changes(calls, path, file, "rmdir", "d--", () -> call("rmdir", other));
          changes(calls, path, file, "symlink", "d--", () -> call("symlink", "x", other));
          changes(calls, path, file, "unlink", "d--", () -> call("unlink", other));
          changes(calls, path, file, "mkfifo", "d--", () -> call("mkfifo", other, 0644));
          changes(
              calls, path, file, "open O_TRUNC", "-mc", () -> open(file, O_WRONLY | O_TRUNC, 0));
          changes(calls, path, file, "open", "---", () -> open(file, O_RDWR, 0));
          changes(calls, path, file, "rename", "d--", () -> call("rename", other, other + "2"));
          for (PathCall failing : PosixCalls.pathCalls(calls.path("missing"), calls.path("free"))) {
            changes(
                calls,
                path,
                file,
                failing.name() + " that fails",
                "---",
                () -> Math.max(0, failing.on().applyAsLong(calls.path("missing/x"))));
          }
          calls.expect(0, PosixCalls.utimensat(file, 1, 999_999_999, 4_000_000_000L, 1), "set");
          FileTime changed = (FileTime) calls.attributes(file).get("lastModifiedTime");
          calls.expect(4_000_000_000L, changed.toInstant().getEpochSecond(), "seconds");
          calls.expect(1, changed.toInstant().getNano(), "nanoseconds");
          long omitted = PosixCalls.utimensat(file, 5, 5, 0, PosixCalls.UTIME_OMIT);
          calls.expect(0, omitted, "leave one");
          calls.expect(
              0,
              changed.compareTo((FileTime) calls.attributes(file).get("lastModifiedTime")),
              "left");
          call("chown", file, ANN.uid(), ANN.gid());
          call("chmod", file, 0666);
          long[] now = {0, PosixCalls.UTIME_NOW, 0, PosixCalls.UTIME_NOW};
          calls.expect(0, as(BOB, () -> PosixCalls.utimensat(file, now)), "a writer's, to now");
          long past = as(BOB, () -> PosixCalls.utimensat(file, 1, 1, 1, 1));
          calls.expect(-EPERM, past, "a writer's, to some time");
          call("chmod", file, 0644);
          calls.expect(-EACCES, as(BOB, () -> PosixCalls.utimensat(file, now)), "a reader's");
        });
  }

  private static void changes(
      PosixCalls calls,
      String path,
      String file,
      String name,
      String which,
      java.util.function.LongSupplier made)
      throws IOException, InterruptedException {
    List<Object> before = dates(calls, path, file);
    Thread.sleep(12); // dates are some milliseconds apart
    calls.expect(0, made.getAsLong(), "%s", name);
    List<Object> after = dates(calls, path, file);
    StringBuilder changed = new StringBuilder();
    for (int i = 0; i < 3; i++) {
      changed.append(before.get(i).equals(after.get(i)) ? '-' : "dmc".charAt(i));
    }
    calls.expect(
        0, which.contentEquals(changed) ? 0 : 1, "%s dates %s, not %s", name, changed, which);
  }

  private static List<Object> dates(PosixCalls calls, String path, String file) throws IOException {
    Map<String, Object> above = calls.attributes(path);
    Map<String, Object> of = calls.attributes(file);
    return List.of(
        List.of(above.get("ctime"), above.get("lastModifiedTime")),
        of.get("lastModifiedTime"),
        of.get("ctime"));
  }
}
