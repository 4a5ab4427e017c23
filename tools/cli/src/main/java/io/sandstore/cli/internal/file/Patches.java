package io.sandstore.cli.internal.file;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sandstore.cli.internal.connection.ClusterFiles;
import io.sandstore.cli.internal.output.Output;
import io.sandstore.cli.internal.output.StandardOutput;
import io.sandstore.cli.internal.output.UnifiedDiff;
import io.sandstore.client.FileStat;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.TreeDiff;
import io.sandstore.client.internal.Attempts;
import io.sandstore.client.internal.tree.FileBytes;
import io.sandstore.text.Escapes;
import io.sandstore.wire.Errno;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.util.Optional;

/** Prints the contents that differ between two directories, for {@code diff --patch}. */
public final class Patches {
  static final int FILE_BYTES_MAX = 1 << 20;

  private final SandstoreClient client;
  private final String before;
  private final String now;
  private final PrintStream out;

  /** A patch must be exact to apply, but a terminal must not interpret it. */
  private final boolean escapes;

  private long omitted;

  Patches(SandstoreClient client, String before, String now) {
    this(client, before, now, System.out, StandardOutput.mayBeTerminal());
  }

  private Patches(
      SandstoreClient client, String before, String now, PrintStream out, boolean escapes) {
    this.client = client;
    this.before = before;
    this.now = now;
    this.out = out;
    this.escapes = escapes;
  }

  /** Returns the patch of one entry, or a line that explains why it has none. Not escaped. */
  public static String text(SandstoreClient client, String before, String now, TreeDiff.Entry entry)
      throws IOException {
    ByteArrayOutputStream text = new ByteArrayOutputStream();
    new Patches(client, before, now, new PrintStream(text, true, UTF_8), false).print(entry);
    return text.toString(UTF_8);
  }

  void print(TreeDiff.Entry entry) throws IOException {
    if (entry.kind() == TreeDiff.Kind.ATTRIBUTES) {
      return;
    }
    String oldPath = ClusterFiles.join(before, entry.path());
    String newPath = ClusterFiles.join(now, entry.path());
    Optional<FileStat> old =
        entry.kind() == TreeDiff.Kind.ADDED ? Optional.empty() : Optional.of(client.lstat(oldPath));
    Optional<FileStat> current =
        Optional.of(entry.stat()).filter(_ -> entry.kind() != TreeDiff.Kind.REMOVED);
    String name = Escapes.value(entry.path());
    printLink("Old", name, oldPath, old);
    printLink("New", name, newPath, current);
    if (old.filter(FileStat::isSymlink).isPresent()
        || current.filter(FileStat::isSymlink).isPresent()) {
      omitted++;
    }
    old = old.filter(FileStat::isFile);
    current = current.filter(FileStat::isFile);
    if (old.isPresent() || current.isPresent()) {
      Optional<String> oldFile = old.map(_ -> oldPath);
      Optional<String> newFile = current.map(_ -> newPath);
      if (!Attempts.run(() -> printFiles(entry.path(), oldFile, newFile), Errno.EACCES)) {
        omit("File " + name + " is not shown: permission denied");
      }
    }
  }

  private void omit(String line) {
    out.println(line);
    omitted++;
  }

  /** Warns on standard error, because the tools that apply a patch ignore its other lines. */
  void finish() {
    if (omitted > 0) {
      Output.error("the patch omits %d file(s) or link(s), which it only names".formatted(omitted));
    }
  }

  private void printLink(String side, String name, String path, Optional<FileStat> stat)
      throws IOException {
    if (stat.filter(FileStat::isSymlink).isPresent()) {
      out.println(side + " link " + name + " -> " + Escapes.value(client.readlink(path)));
    }
  }

  private void printFiles(String path, Optional<String> oldFile, Optional<String> newFile)
      throws IOException {
    ByteBuffer oldBytes = read(oldFile);
    ByteBuffer newBytes = read(newFile);
    if (Math.max(oldBytes.remaining(), newBytes.remaining()) > FILE_BYTES_MAX) {
      omit("File " + Escapes.value(path) + " is not shown: larger than 1 MiB");
      return;
    }
    Optional<String> oldText = text(oldBytes);
    Optional<String> newText = text(newBytes);
    if (oldText.isEmpty() || newText.isEmpty()) {
      omit("Binary file " + Escapes.value(path) + " differs");
      return;
    }
    if (oldText.get().isEmpty() && newText.get().isEmpty()) {
      omit("File " + Escapes.value(path) + " is not shown: empty");
      return;
    }
    String patch =
        UnifiedDiff.of(
            oldFile.map(_ -> "a/" + path),
            oldText.get(),
            newFile.map(_ -> "b/" + path),
            newText.get());
    out.writeBytes((escapes ? Escapes.text(patch) : patch).getBytes(UTF_8));
  }

  /** Reads at most one byte more than the limit. */
  private ByteBuffer read(Optional<String> path) throws IOException {
    if (path.isEmpty()) {
      return ByteBuffer.allocate(0);
    }
    try (SandFile file = ClusterFiles.openToRead(client, path.get())) {
      ByteBuffer bytes =
          ByteBuffer.allocate((int) Math.min(file.statWhenOpened().size(), FILE_BYTES_MAX + 1));
      FileBytes.fill(file::read, bytes, 0);
      return bytes;
    }
  }

  /** Returns empty for invalid UTF-8 or a NUL. */
  private static Optional<String> text(ByteBuffer bytes) {
    try {
      return Optional.of(UTF_8.newDecoder().decode(bytes).toString())
          .filter(text -> text.indexOf(0) < 0);
    } catch (CharacterCodingException binary) {
      return Optional.empty();
    }
  }
}
