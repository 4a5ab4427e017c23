package io.sandstore.cli.internal.file;

import io.sandstore.cli.internal.connection.FileCommand;
import io.sandstore.cli.internal.connection.Seeds;
import io.sandstore.client.AttributeChange;
import io.sandstore.client.FileStat;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandstoreClient;
import io.sandstore.host.internal.IoTask;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.text.Escapes;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.trees.ClusterFiles;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.time.Clock;
import java.time.DateTimeException;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.OffsetDateTime;
import java.time.ZoneId;
import java.time.temporal.ChronoField;
import java.util.EnumSet;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** What makes files and names. */
public final class MakeCommands {

  private MakeCommands() {}

  @Command(
      description =
          "Create a hard link, or with -s a symbolic link. The target of a symbolic link "
              + "is stored as given and does not have to exist.")
  public static final class Ln extends FileCommand implements Seeds.Operands {
    @Option(
        names = {"-s", "--symbolic"},
        description = "create a symbolic link")
    boolean symbolic;

    @Option(
        names = {"-f", "--force"},
        description = "replace an existing file or link")
    boolean force;

    @Option(
        names = {"-n", "--no-dereference"},
        description = "if LINK is a symbolic link to a directory, treat it as a file")
    boolean noDereference;

    @Parameters(index = "0", paramLabel = "TARGET", description = "path that the link refers to")
    String to = "";

    @Parameters(
        index = "1",
        paramLabel = "LINK",
        description = "path of the new link, or a directory to create it in")
    String link = "";

    @Override
    public List<String> selectingCluster() {
      return symbolic ? List.of(link) : List.of(to, link);
    }

    @Override
    protected void run(SandstoreClient client) throws IOException {
      if (to.isEmpty()) {
        throw new IllegalArgumentException(
            "TARGET is empty: give the path that the link refers to");
      }
      String path = absolute(link);
      if (ClusterFiles.isDirectory(client, path)
          && !(noDereference && client.lstat(path).isSymlink())) {
        path = ClusterPaths.join(path, ClusterPaths.name(absolute(symbolic ? "/" + to : to)));
      }
      if (!force) {
        name(client, path);
        return;
      }
      // Beside, then renamed: at every moment there is the old one or the new.
      String beside =
          ClusterPaths.join(
              ClusterPaths.absoluteParent(path),
              ".sandstore-ln-%016x".formatted(ThreadLocalRandom.current().nextLong()));
      name(client, beside);
      try {
        client.rename(beside, path);
      } finally {
        // Still there if both are names of one file.
        ClusterFiles.unlinkIfExists(client, beside);
      }
    }

    private void name(SandstoreClient client, String path) throws IOException {
      if (symbolic) {
        client.symlink(to, path);
      } else {
        client.link(absolute(to), path);
      }
    }
  }

  @Command(
      description =
          "Missing files are created unless -c is given. Without -d or -r, the timestamps "
              + "are set to this machine's current time.")
  public static final class Touch extends FileCommand.OnPaths {
    @Option(names = "-a", description = "change only the access time")
    boolean accessOnly;

    @Option(names = "-m", description = "change only the modification time")
    boolean modificationOnly;

    @Option(
        names = {"-c", "--no-create"},
        description = "do not create missing files")
    boolean noCreate;

    @Option(
        names = {"-d", "--date"},
        paramLabel = "TIME",
        description =
            "use this time: 2024-05-01 or 2024-05-01T12:30[:15[.5]] (local), the latter "
                + "with Z or +02:00, or @SECONDS since the epoch")
    @Nullable String date;

    @Option(
        names = {"-r", "--reference"},
        paramLabel = "PATH",
        description = "use the timestamps of this file")
    @Nullable String reference;

    @Override
    protected void run(SandstoreClient client) throws IOException {
      if (date != null && reference != null) {
        throw new IllegalArgumentException("-d and -r cannot be combined");
      }
      Instant atime = Clock.systemUTC().instant();
      Instant mtime = atime;
      if (date != null) {
        atime = time(date, ZoneId.systemDefault());
        mtime = atime;
      } else if (reference != null) {
        FileStat stat = client.stat(absolute(reference));
        atime = stat.atime();
        mtime = stat.mtime();
      }
      AttributeChange change = AttributeChange.NONE;
      change = modificationOnly && !accessOnly ? change : change.withAtime(atime);
      change = accessOnly && !modificationOnly ? change : change.withMtime(mtime);
      touch(client, change);
    }

    private void touch(SandstoreClient client, AttributeChange change) throws IOException {
      forEach(paths, path -> forEach(named(client, path), one -> client.setattr(one, change)));
    }

    /** What a path means; what is not there is made, or left out. */
    private List<String> named(SandstoreClient client, String path) throws IOException {
      try {
        List<String> all = toChange(client).expand(path);
        for (String one : all) {
          client.stat(one); // also what a link names must be there
        }
        return all;
      } catch (PosixException e) {
        if (e.errno() != Errno.ENOENT) {
          throw e;
        }
      }
      String absolute = absolute(path);
      if (noCreate) {
        return List.of();
      }
      if (toChange(client).hasWildcard(path)) {
        throw new PosixException(Errno.ENOENT, "no path matches " + absolute);
      }
      ClusterFiles.openOrCreate(client, absolute).close();
      return List.of(absolute);
    }

    /** What a text means, to the nanosecond. */
    static Instant time(String text, ZoneId zone) {
      try {
        Instant time = parsed(text, zone);
        // The cluster counts milliseconds: what they cannot say is refused.
        return Instant.ofEpochMilli(time.toEpochMilli())
            .with(ChronoField.NANO_OF_SECOND, time.getLong(ChronoField.NANO_OF_SECOND));
      } catch (DateTimeException | ArithmeticException | NumberFormatException e) {
        throw new IllegalArgumentException(
            "invalid time '"
                + text
                + "': expected 2024-05-01, 2024-05-01T12:30 (optionally with Z or +02:00) or "
                + "@SECONDS",
            e);
      }
    }

    private static Instant parsed(String text, ZoneId zone) {
      if (text.startsWith("@")) {
        return Instant.ofEpochSecond(Long.parseLong(text.substring(1)));
      }
      String iso = text.replace(' ', 'T');
      if (!iso.contains("T")) {
        return LocalDate.parse(iso).atStartOfDay(zone).toInstant();
      }
      return iso.matches(".*(Z|[-+]\\d\\d:?\\d\\d)")
          ? OffsetDateTime.parse(iso).toInstant()
          : LocalDateTime.parse(iso).atZone(zone).toInstant();
    }
  }

  @Command(
      description =
          "Replace the last run of three or more X in the template's file name with random "
              + "characters, create the file (mode 0600) or directory (mode 0700), and print its "
              + "path.")
  public static final class Mktemp extends FileCommand {
    private static final Pattern PLACE = Pattern.compile("(.*?)(X{3,})([^X/]*)");
    private static final String LETTERS =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789";
    private static final int TRIES = 100;

    @Option(names = "-d", description = "create a directory instead of a file")
    boolean directory;

    @Parameters(
        arity = "0..1",
        paramLabel = "TEMPLATE",
        description = "path template in an existing directory (default: ${DEFAULT-VALUE})")
    String template = "/tmp.XXXXXXXXXX";

    @Override
    protected void run(SandstoreClient client) throws IOException {
      Matcher place = PLACE.matcher(absolute(template));
      if (!place.matches()) {
        throw new IllegalArgumentException(
            "invalid template " + template + ": the file name must contain XXX");
      }
      var exclusive = EnumSet.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT, OpenFlag.O_EXCL);
      for (int i = 0; i < TRIES; i++) {
        String path = place.group(1) + letters(place.group(2).length()) + place.group(3);
        IoTask create =
            directory
                ? () -> client.mkdir(path, 0700)
                : () -> client.open(path, exclusive, 0600).close();
        if (Attempts.run(create, Errno.EEXIST)) {
          System.out.println(Escapes.value(path));
          return;
        }
      }
      throw new PosixException(
          Errno.EEXIST,
          "cannot find an unused name for " + template + "; add more X to the template");
    }

    private static String letters(int count) {
      StringBuilder letters = new StringBuilder();
      ThreadLocalRandom.current()
          .ints(count, 0, LETTERS.length())
          .forEach(i -> letters.append(LETTERS.charAt(i)));
      return letters.toString();
    }
  }
}
