package io.sandstore.client.internal.merge;

import io.sandstore.client.FileStat;
import io.sandstore.client.MergePlan;
import io.sandstore.client.TreeDiff;
import io.sandstore.client.internal.merge.PathOutcome.Conflict;
import io.sandstore.client.internal.merge.PathOutcome.KeepTheirs;
import io.sandstore.client.internal.merge.PathOutcome.Remove;
import io.sandstore.client.internal.merge.PathOutcome.TakeOurs;
import io.sandstore.client.internal.merge.PathOutcome.Write;
import io.sandstore.client.internal.transport.FromWire;
import io.sandstore.client.internal.tree.Differences;
import io.sandstore.rpc.PosixException;
import io.sandstore.task.internal.OrderedTasks;
import io.sandstore.wire.CloneChange;
import io.sandstore.wire.Errno;
import io.sandstore.wire.PathDifference;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Describes a {@link PlannedMerge} for a review. */
final class PlanView implements MergePlan {

  /**
   * A change with the files behind its sides.
   *
   * @param result the contents that land, unless they are the workspace's
   */
  private record Item(Change change, PathVersions files, Optional<byte[]> result) {}

  final PlannedMerge planned;

  /** Whether this lists the workspace's own changes instead of what a merge lands. */
  final boolean ofAll;

  private final Map<String, Item> items = new LinkedHashMap<>();
  private final List<String> notes;

  private PlanView(PlannedMerge planned, boolean ofAll) throws IOException {
    planned.requireListed(ofAll);
    this.planned = planned;
    this.ofAll = ofAll;
    this.notes = planned.notes();
  }

  /** Lists what the merge changes in the source. */
  static PlanView ofMerge(PlannedMerge planned) throws IOException {
    PlanView view = new PlanView(planned, false);
    MergeResult result = planned.result();
    Set<String> renamed = new HashSet<>();
    result.outcomes.values().forEach(outcome -> outcome.renamedFrom().ifPresent(renamed::add));
    OrderedTasks<Optional<Item>> window = view.window();
    for (PathOutcome outcome : result.outcomes.values()) {
      boolean folded = outcome.action() instanceof Remove && renamed.contains(outcome.path());
      boolean counted =
          planned.scope.counted.contains(outcome.path()) && !(outcome.action() instanceof Conflict);
      if (!folded && !counted && !result.keeps(outcome.path())) {
        window.add(() -> view.describe(outcome));
      }
    }
    window.finish();
    if (planned.scope.skipped.stream().mapToLong(PromotionSender::bytesToSkip).sum()
        > PromotionSender.DIRECTIVE_BYTES_MAX) {
      view.notes.add("there are too many ignored paths to merge: remove some from the workspace");
    }
    return view;
  }

  /** Lists everything that the workspace has changed since it was created. */
  static PlanView ofOwnChanges(PlannedMerge planned) throws IOException {
    PlanView view = new PlanView(planned, true);
    OrderedTasks<Optional<Item>> window = view.window();
    for (CloneChange change : planned.listing.all()) {
      if (change.getOursChanged()) {
        window.add(() -> view.describeOwn(change));
      }
    }
    window.finish();
    if (Repositories.isTouched(planned.request, planned.listing)) {
      view.notes.add("git does the merge of a repository: 'sandstore workspace review' shows it");
    } else {
      planned.result().outcomes.values().forEach(view::noteIndirectEffect);
      view.notes.replaceAll(note -> "in a merge, " + note);
    }
    long theirs = planned.listing.all().stream().filter(CloneChange::getTheirsChanged).count();
    if (theirs > 0) {
      view.notes.add(
          "the source has changed at least %d path(s), which are not listed and which --force reverts"
              .formatted(theirs));
    }
    return view;
  }

  private OrderedTasks<Optional<Item>> window() {
    return OrderedTasks.ofQueries(
        planned.request.client().parts().host(),
        found -> found.ifPresent(item -> items.put(item.change.path(), item)));
  }

  private void noteIndirectEffect(PathOutcome outcome) {
    if (outcome.action() instanceof Conflict conflict) {
      notes.add("%s has a conflict: %s".formatted(outcome.path(), conflict.reason()));
    } else if (!(outcome.action() instanceof KeepTheirs)
        && !planned.listing.get(outcome.path()).getOursChanged()) {
      notes.add(outcome.path() + " changes as well");
    }
  }

  private Optional<Item> describeOwn(CloneChange change) throws IOException {
    PathDifference found = Differences.sinceCloned(change, true);
    Optional<FileStat> before =
        Optional.of(found.getBefore()).filter(_ -> found.hasBefore()).map(FromWire::stat);
    FileStat ours = ChangeListing.stat(change.getOurs());
    PathVersions files =
        new PathVersions(
            change.getPath(),
            ChangeListing.stat(change.getBase()),
            ours,
            before.orElse(null),
            true,
            false);
    return kind(found)
        .map(
            kind ->
                new Change(
                    change.getPath(),
                    kind,
                    before,
                    Optional.ofNullable(ours),
                    Optional.empty(),
                    List.copyOf(found.getAttributesList()),
                    false,
                    Optional.empty()))
        .map(described -> new Item(described, files, Optional.empty()));
  }

  private Optional<TreeDiff.Kind> kind(PathDifference found) throws IOException {
    return Optional.of(Differences.kind(planned.request.client(), found))
        .filter(kind -> kind != PathDifference.Kind.SAME)
        .map(kind -> TreeDiff.Kind.valueOf(kind.name()));
  }

  /** Returns empty for a file that was only written again. */
  private Optional<Item> describe(PathOutcome outcome) throws IOException {
    CloneChange here = planned.listing.get(outcome.path());
    CloneChange origin = planned.listing.get(outcome.renamedFrom().orElse(outcome.path()));
    PathVersions versions = outcome.versions();
    FileStat before = ChangeListing.stat(origin.getTheirs());
    FileStat after =
        switch (outcome.action()) {
          case Write write -> written(write, versions);
          case TakeOurs _ -> ChangeListing.stat(here.getOurs());
          case Conflict conflict when before == null && versions.ours() == null ->
              written(
                  new Write(Optional.empty(), 0644, conflict.marked().orElse(new byte[0])),
                  versions);
          case Conflict _ -> versions.ours();
          case Remove _, KeepTheirs _ -> null;
        };
    Optional<TreeDiff.Kind> kind = Optional.of(TreeDiff.Kind.CHANGED);
    if (after == null || before == null) {
      kind = Optional.of(after == null ? TreeDiff.Kind.REMOVED : TreeDiff.Kind.ADDED);
    } else if (outcome.action() instanceof TakeOurs && outcome.renamedFrom().isEmpty()) {
      kind = kind(Differences.toSource(here));
    }
    if (kind.isEmpty()) {
      return Optional.empty();
    }
    Change change =
        new Change(
            outcome.path(),
            kind.get(),
            Optional.ofNullable(before),
            Optional.ofNullable(after),
            outcome.renamedFrom(),
            attributes(here, outcome, before, after),
            outcome.action() instanceof Write,
            outcome.action() instanceof Conflict conflict
                ? Optional.of(conflict.reason())
                : Optional.empty());
    FileStat base =
        versions.base() == null ? ChangeListing.stat(origin.getBase()) : versions.base();
    PathVersions files =
        new PathVersions(outcome.path(), base, versions.ours(), before, true, true);
    return Optional.of(
        new Item(
            change,
            files,
            switch (outcome.action()) {
              case Write write -> Optional.of(write.bytes());
              case Conflict conflict -> conflict.marked();
              case TakeOurs _, Remove _, KeepTheirs _ -> Optional.empty();
            }));
  }

  private static List<String> attributes(
      CloneChange here, PathOutcome outcome, @Nullable FileStat before, @Nullable FileStat after) {
    if (after == null) {
      return List.of();
    }
    Set<String> names = new TreeSet<>(here.getAttributesList());
    if (outcome.action() instanceof Write write) {
      names.removeAll(Set.of("mode", "mtime"));
      if (write.like().isEmpty() || write.like().get().equals(before)) {
        names.clear();
      } else if (!here.hasOurs()
          && outcome.versions().attributes() == PathVersions.Attributes.OURS) {
        names.add("xattr:*");
      }
    } else if (before == null && !after.isDirectory() && after.links() > 1) {
      names.add("links");
    }
    boolean compared = outcome.action() instanceof TakeOurs && outcome.renamedFrom().isEmpty();
    if (!compared && before != null && before.mode() != after.mode()) {
      names.add("mode");
    }
    return List.copyOf(names);
  }

  /** The file has no inode yet. */
  private static FileStat written(Write write, PathVersions versions) {
    FileStat like =
        Stream.of(write.like().orElse(null), versions.ours(), versions.theirs(), versions.base())
            .filter(Objects::nonNull)
            .findFirst()
            .orElse(new FileStat(0, FileStat.Type.FILE, 0, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0));
    return new FileStat(
        0,
        write.like().map(FileStat::type).orElse(FileStat.Type.FILE),
        write.mode(),
        like.uid(),
        like.gid(),
        write.bytes().length,
        1,
        like.atimeMs(),
        like.mtimeMs(),
        like.ctimeMs(),
        0,
        0,
        0,
        0);
  }

  @Override
  public String workspace() {
    return planned.request.workspace();
  }

  @Override
  public String source() {
    return planned.request.source();
  }

  @Override
  public String version() {
    return ofAll ? planned.versionOfAll : planned.version;
  }

  @Override
  public List<Change> changes() {
    return items.values().stream().map(Item::change).toList();
  }

  @Override
  public List<Ignored> ignored() {
    return List.copyOf(planned.scope.ignored);
  }

  @Override
  public List<Branch> branches() {
    return List.copyOf(planned.scope.branches);
  }

  @Override
  public List<String> notes() {
    return List.copyOf(notes);
  }

  @Override
  public Optional<byte[]> read(Change change, Side side, int bytesMax) throws IOException {
    Item item = item(change);
    FileStat file = file(item, side);
    Optional<byte[]> known = known(item, side);
    long size = known.isPresent() ? known.get().length : file == null ? 0 : file.size();
    if (size > bytesMax) {
      throw new PosixException(
          Errno.EFBIG,
          "cannot read %s: it has %d bytes, and at most %d are allowed"
              .formatted(change.path(), size, bytesMax));
    }
    return known.isPresent() || file == null ? known : planned.contents.read(file);
  }

  @Override
  public Map<String, byte[]> readAll(List<Change> changes, Side side, int bytesMax)
      throws IOException {
    Map<String, byte[]> found = new HashMap<>();
    Map<String, FileStat> files = new LinkedHashMap<>();
    for (Change change : changes) {
      Item item = item(change);
      Optional<byte[]> known = known(item, side);
      known.filter(bytes -> bytes.length <= bytesMax).ifPresent(b -> found.put(change.path(), b));
      FileStat file = known.isEmpty() ? file(item, side) : null;
      if (file != null && file.size() <= bytesMax) {
        files.put(change.path(), file);
      }
    }
    Map<FileStat, byte[]> read = planned.contents.readPermitted(new ArrayList<>(files.values()));
    files.forEach((path, file) -> found.compute(path, (_, _) -> read.get(file)));
    return found;
  }

  private Item item(Change change) throws PosixException {
    Item item = items.get(change.path());
    if (item == null) {
      throw new PosixException(Errno.EINVAL, "the plan has no change at " + change.path());
    }
    return item;
  }

  private static Optional<byte[]> known(Item item, Side side) {
    return side == Side.RESULT ? item.result.map(byte[]::clone) : Optional.empty();
  }

  private static @Nullable FileStat file(Item item, Side side) {
    return switch (side) {
      case BASE -> item.files.base();
      case SOURCE -> item.files.theirs();
      case WORKSPACE -> item.files.ours();
      case RESULT -> item.change.after().orElse(null);
    };
  }
}
