package io.sandstore.integration.upgrade;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sandstore.client.AccountBook;
import io.sandstore.client.AttributeChange;
import io.sandstore.client.ClientConfig;
import io.sandstore.client.FileStat;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.Quotas;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Snapshots;
import io.sandstore.host.jvm.JvmHost;
import io.sandstore.wire.Account;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.EnumSet;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Random;

/**
 * Writes test data through the client library of whichever release is on its class path. The
 * arguments are tasks, each followed by its parameters. A task may use only the API of the oldest
 * release that {@link Recorder} runs it on. Any error ends the program.
 */
final class ClientProgram {

  /** Sizes of the files that {@code files} writes: empty, in the log, one block, several blocks. */
  static final Map<String, Integer> FILES =
      Map.of(
          "/data/empty", 0,
          "/data/small", 100,
          "/data/größe-日本", 3000,
          "/data/a/b/block", 300_000,
          "/data/a/blocks", (9 << 20) + 17);

  static final String ACKNOWLEDGED = "acknowledged ";
  static final String CREATED = "created ";

  /** The size of the writes that fill the log. */
  static final int INLINE_BYTES = 60 << 10;

  /** A prime, so that no two blocks or chunks of a file are equal. */
  private static final int PERIOD_BYTES = 251;

  private final SandstoreClient client;

  private ClientProgram(SandstoreClient client) {
    this.client = client;
  }

  public static void main(String[] arguments) throws IOException, InterruptedException {
    ClientConfig config =
        ClientConfig.of(System.getenv("SANDSTORE_SEEDS")).withTimeout(Duration.ofSeconds(60));
    if (arguments[0].equals("fill")) {
      config = config.withInlineBytes(INLINE_BYTES);
    }
    try (SandstoreClient client = new SandstoreClient(JvmHost.create(16), config)) {
      ClientProgram program = new ClientProgram(client);
      for (Iterator<String> words = List.of(arguments).iterator(); words.hasNext(); ) {
        String task = words.next();
        switch (task) {
          case "files" -> program.writeFiles();
          case "posix" -> program.writeLinksAndXattrs();
          case "accounts" -> program.addAccounts();
          case "snapshots" -> program.addSnapshotsAndQuota();
          case "fill" -> program.fillLog();
          case "list" -> program.list(Integer.parseInt(words.next()), Path.of(words.next()));
          case "load" -> program.runLoad(words.next(), Duration.parse(words.next()));
          default -> throw new IllegalArgumentException("unknown task " + task);
        }
      }
    }
  }

  /** Returns a repeated random pattern, which keeps a compressed recording small. */
  static byte[] content(String path, int size) {
    byte[] pattern = new byte[PERIOD_BYTES];
    new Random(path.hashCode()).nextBytes(pattern);
    byte[] bytes = new byte[size];
    for (int i = 0; i < size; i += PERIOD_BYTES) {
      System.arraycopy(pattern, 0, bytes, i, Math.min(PERIOD_BYTES, size - i));
    }
    return bytes;
  }

  static byte[] loadContent(int number) {
    return content("load " + number, number % 25 == 7 ? 5 << 20 : 1 + number * 7919 % 100_000);
  }

  private void writeFiles() throws IOException {
    client.mkdirs("/data/a/b");
    for (Map.Entry<String, Integer> file : FILES.entrySet()) {
      write(file.getKey(), OpenFlag.O_EXCL, content(file.getKey(), file.getValue()));
    }
    client.symlink("a/blocks", "/data/symlink");
    write("/data/sparse", OpenFlag.O_EXCL, content("sparse", 10));
    client.truncate("/data/sparse", 1 << 20);
    write("/data/edited", OpenFlag.O_EXCL, content("edited", 200_000));
    try (SandFile file = client.open("/data/edited", EnumSet.of(OpenFlag.O_WRONLY), 0)) {
      file.write(ByteBuffer.wrap(content("edit", 1000)), 70_000);
    }
    write("/data/removed", OpenFlag.O_EXCL, content("removed", 100_000));
    client.unlink("/data/removed");
    client.mkdir("/data/before", 0750);
    write("/data/before/private", OpenFlag.O_EXCL, content("private", 10));
    client.rename("/data/before", "/data/after");
    client.setattr(
        "/data/after/private",
        AttributeChange.NONE.withOwner(1001, 2001).withMode(0640).withMtime(1_000_000_000_123L));
  }

  private void writeLinksAndXattrs() throws IOException {
    client.link("/data/a/blocks", "/data/hard-link");
    client.xattrs("/data/small").set("user.colour", "blue".getBytes(UTF_8));
    client.xattrs("/data/a").set("user.binary", content("xattr", 2000));
    client.makeNode("/data/fifo", FileStat.Type.FIFO, 0600, 0);
  }

  private void addAccounts() throws IOException {
    AccountBook accounts = new AccountBook(client);
    accounts.addGroup("lab", 2001);
    Account.User.Builder ann = Account.User.newBuilder().setRole("user").setUid(1001);
    accounts.addUser("ann", ann.addGroups("lab").addTrees(accounts.tree("/data", false)));
  }

  /** Only the snapshot {@code first} refers to the block of {@code /data/deleted}. */
  private void addSnapshotsAndQuota() throws IOException {
    Snapshots snapshots = new Snapshots(client);
    write("/data/deleted", OpenFlag.O_EXCL, content("/data/deleted", 300_000));
    snapshots.create("/data", "first");
    client.unlink("/data/deleted");
    write("/data/edited", OpenFlag.O_APPEND, content("appended", 50));
    snapshots.create("/data", "second");
    new Quotas(client).setForUser(1001, 1 << 30, 500);
  }

  /** Appends 1.5 MiB to the log, and leaves no file. */
  private void fillLog() throws IOException {
    for (int i = 0; i < 26; i++) {
      write("/filler", OpenFlag.O_TRUNC, new byte[INLINE_BYTES]);
    }
    client.unlink("/filler");
  }

  private void list(int level, Path file) throws IOException {
    Files.write(
        file,
        ClusterListing.of(client, level).entrySet().stream()
            .map(entry -> entry.getKey() + "\t" + entry.getValue())
            .toList());
  }

  /**
   * Creates numbered files and appends each number to a journal, until standard input has data. A
   * second thread creates directories, which reach the log even if no block can be stored.
   */
  private void runLoad(String directory, Duration pause) throws IOException, InterruptedException {
    client.mkdir(directory, 0755);
    Thread directories = Thread.ofVirtual().start(() -> createDirectories(directory, pause));
    for (int number = 0; System.in.available() == 0; number++) {
      write(directory + "/new", OpenFlag.O_EXCL, loadContent(number));
      client.rename(directory + "/new", directory + "/" + number);
      write(directory + "/journal", OpenFlag.O_APPEND, (number + "\n").getBytes(UTF_8));
      System.out.println(ACKNOWLEDGED + number);
      Thread.sleep(pause);
    }
    directories.join();
  }

  private void createDirectories(String parent, Duration pause) {
    try {
      for (int number = 0; System.in.available() == 0; number++) {
        client.mkdir(parent + "/directory-" + number, 0755);
        System.out.println(CREATED + number);
        Thread.sleep(pause);
      }
    } catch (IOException | InterruptedException e) {
      System.err.println("mkdir failed: " + e);
      System.exit(1);
    }
  }

  private void write(String path, OpenFlag flag, byte[] bytes) throws IOException {
    try (SandFile file =
        client.open(path, EnumSet.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT, flag), 0644)) {
      file.write(ByteBuffer.wrap(bytes));
    }
  }
}
