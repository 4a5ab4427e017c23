package io.sandstore.workspaces;

import static io.sandstore.workspaces.FilePatch.FILE_BYTES_MAX;

import io.sandstore.client.FileStat;
import io.sandstore.client.MergePlan;
import io.sandstore.client.MergePlan.Change;
import io.sandstore.client.MergePlan.Side;
import io.sandstore.client.TreeDiff;
import io.sandstore.rpc.PosixException;
import io.sandstore.workspaces.FilePatch.Form;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Reads the contents of a merge plan's changes in batches, to compare them with the source. */
public final class PlanPatches {
  private static final int BATCH_CHANGES_MAX = 256;
  private static final int BATCH_BYTES_MAX = 16 << 20;

  public interface Receiver {
    void accept(Change change, FilePatch patch) throws IOException;
  }

  private final MergePlan plan;
  private final boolean files;

  private PlanPatches(MergePlan plan, boolean files) {
    this.plan = plan;
    this.files = files;
  }

  /**
   * Passes each change to the receiver in order, with its patch from the source to the result.
   *
   * @param files false to read only the targets of links
   */
  public static void read(MergePlan plan, List<Change> changes, boolean files, Receiver receiver)
      throws IOException {
    PlanPatches patches = new PlanPatches(plan, files);
    List<Change> batch = new ArrayList<>();
    long bytes = 0;
    for (Change change : changes) {
      long size =
          patches.size(change, Side.SOURCE).orElse(0L)
              + patches.size(change, Side.RESULT).orElse(0L);
      if (batch.size() == BATCH_CHANGES_MAX || bytes + size > BATCH_BYTES_MAX) {
        patches.deliver(batch, receiver);
        batch.clear();
        bytes = 0;
      }
      batch.add(change);
      bytes += size;
    }
    patches.deliver(batch, receiver);
  }

  /** Returns the patch from the source to another side. */
  public static FilePatch read(MergePlan plan, Change change, Side side) throws IOException {
    PlanPatches patches = new PlanPatches(plan, true);
    return new FilePatch(
        patches.side(change, Side.SOURCE, Map.of()), patches.side(change, side, Map.of()));
  }

  private void deliver(List<Change> batch, Receiver receiver) throws IOException {
    Map<String, byte[]> before = readAll(batch, Side.SOURCE);
    Map<String, byte[]> after = readAll(batch, Side.RESULT);
    for (Change change : batch) {
      receiver.accept(
          change,
          new FilePatch(side(change, Side.SOURCE, before), side(change, Side.RESULT, after)));
    }
  }

  private Map<String, byte[]> readAll(List<Change> batch, Side side) throws IOException {
    List<Change> wanted = batch.stream().filter(c -> size(c, side).isPresent()).toList();
    return wanted.isEmpty() ? Map.of() : plan.readAll(wanted, side, FILE_BYTES_MAX);
  }

  /** Returns empty unless the side is read. */
  private Optional<Long> size(Change change, Side side) {
    return stat(change, side).map(FileStat::size).filter(size -> size <= FILE_BYTES_MAX);
  }

  /** Returns empty unless the side has contents to compare. */
  private Optional<FileStat> stat(Change change, Side side) {
    boolean differs = change.kind() != TreeDiff.Kind.ATTRIBUTES || change.conflict().isPresent();
    return (side == Side.SOURCE ? change.before() : change.after())
        .filter(stat -> stat.isSymlink() || (stat.isFile() && files && differs));
  }

  private Optional<FilePatch.Side> side(Change change, Side side, Map<String, byte[]> batch)
      throws IOException {
    Optional<FileStat> found = stat(change, side);
    if (found.isEmpty()) {
      return Optional.empty();
    }
    FileStat stat = found.get();
    String path = side == Side.SOURCE ? change.renamedFrom().orElse(change.path()) : change.path();
    if (stat.size() > FILE_BYTES_MAX) {
      return Optional.of(FilePatch.Side.unread(path, stat, Form.TOO_LARGE));
    }
    byte[] bytes = batch.get(change.path());
    try {
      return (bytes == null ? plan.read(change, side, FILE_BYTES_MAX) : Optional.of(bytes))
          .map(contents -> FilePatch.Side.of(path, stat, contents))
          .or(() -> Optional.of(FilePatch.Side.unread(path, stat, Form.NOT_KEPT)));
    } catch (PosixException e) {
      return switch (e.errno()) {
        case EFBIG -> Optional.of(FilePatch.Side.unread(path, stat, Form.TOO_LARGE));
        case EACCES -> Optional.of(FilePatch.Side.unread(path, stat, Form.UNREADABLE));
        default -> throw e;
      };
    }
  }
}
