package io.sandstore.workspaces;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.sandstore.client.FileStat;
import io.sandstore.client.MergePlan;
import io.sandstore.client.TreeDiff;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** A merge plan that a test fills, and that counts its reads. */
public final class FixedPlan implements MergePlan {
  public static final String VERSION = "0123456789abcdef0123456789abcdef";

  public final List<Ignored> ignored = new ArrayList<>();
  public final List<Branch> branches = new ArrayList<>();
  public final List<String> notes = new ArrayList<>();
  public int reads;

  private final List<Change> changes = new ArrayList<>();
  private final Map<FileStat, byte[]> contents = new HashMap<>();

  /** Returns a file with one byte for each character. */
  public Optional<FileStat> file(int mode, String bytes) {
    return entry(FileStat.Type.FILE, mode, bytes);
  }

  public Optional<FileStat> file(String bytes) {
    return file(0644, bytes);
  }

  public Optional<FileStat> entry(FileStat.Type type, int mode, String bytes) {
    FileStat stat =
        new FileStat(contents.size(), type, mode, 0, 0, bytes.length(), 1, 0, 0, 0, 0, 0, 0, 0);
    contents.put(stat, bytes.getBytes(ISO_8859_1));
    return Optional.of(stat);
  }

  public void add(Change change) {
    changes.add(change);
  }

  public void add(String path, Optional<FileStat> before, Optional<FileStat> after) {
    TreeDiff.Kind kind =
        before.isEmpty()
            ? TreeDiff.Kind.ADDED
            : after.isEmpty() ? TreeDiff.Kind.REMOVED : TreeDiff.Kind.CHANGED;
    add(
        new Change(
            path, kind, before, after, Optional.empty(), List.of(), false, Optional.empty()));
  }

  public void rename(String from, String to, Optional<FileStat> before, Optional<FileStat> after) {
    TreeDiff.Kind kind = TreeDiff.Kind.CHANGED;
    add(new Change(to, kind, before, after, Optional.of(from), List.of(), false, Optional.empty()));
  }

  @Override
  public String workspace() {
    return "/work";
  }

  @Override
  public String source() {
    return "/repo";
  }

  @Override
  public String version() {
    return VERSION;
  }

  @Override
  public List<Change> changes() {
    return changes;
  }

  @Override
  public List<Ignored> ignored() {
    return ignored;
  }

  @Override
  public List<Branch> branches() {
    return branches;
  }

  @Override
  public List<String> notes() {
    return notes;
  }

  @Override
  public Optional<byte[]> read(Change change, Side side, int bytesMax) throws PosixException {
    reads++;
    Optional<byte[]> bytes = bytes(change, side);
    if (bytes.isPresent() && bytes.get().length > bytesMax) {
      throw new PosixException(Errno.EFBIG, change.path());
    }
    return bytes;
  }

  @Override
  public Map<String, byte[]> readAll(List<Change> wanted, Side side, int bytesMax) {
    reads++;
    Map<String, byte[]> all = new HashMap<>();
    for (Change change : wanted) {
      bytes(change, side)
          .filter(bytes -> bytes.length <= bytesMax)
          .ifPresent(bytes -> all.put(change.path(), bytes));
    }
    return all;
  }

  private Optional<byte[]> bytes(Change change, Side side) {
    return (side == Side.SOURCE ? change.before() : change.after()).map(contents::get);
  }
}
