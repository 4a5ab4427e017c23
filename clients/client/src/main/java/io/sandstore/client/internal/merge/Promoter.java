package io.sandstore.client.internal.merge;

import static io.sandstore.client.internal.metadata.MetadataClient.location;

import com.google.protobuf.ByteString;
import io.sandstore.client.FileStat;
import io.sandstore.client.MergeOptions;
import io.sandstore.client.MergePlan;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Undo;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.wire.DescribeTree;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Query;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/** Plans, merges and promotes clones. {@code Workspaces} documents the operations. Thread-safe. */
public final class Promoter {
  /** Each lost race means that another merge has landed, or that the workspace is in use. */
  private static final int ATTEMPTS_MAX = 32;

  /** A plain promotion can remove more, but it cannot check their digest. */
  private static final int REMOVED_MAX = 100_000;

  private static final int CONFLICT_CHARS_MAX = 8192;

  /** As in releases that knew no ignored files. */
  private static final MergeOptions LAND_ALL = MergeOptions.DEFAULT.withLandIgnored(true);

  private final SandstoreClient client;
  private final ChangeListing.Limits limits;
  private final Consumer<String> notes;
  private final long inode;
  private final Undo.Mode mode;

  public Promoter(SandstoreClient client) {
    this(client, _ -> {});
  }

  /**
   * @param notes is told after a merge which changes of either side it has dropped
   */
  public Promoter(SandstoreClient client, Consumer<String> notes) {
    this(client, notes, ChangeListing.Limits.DEFAULT);
  }

  Promoter(SandstoreClient client, Consumer<String> notes, ChangeListing.Limits limits) {
    this(client, notes, limits, 0, Undo.Mode.SNAPSHOT);
  }

  private Promoter(
      SandstoreClient client,
      Consumer<String> notes,
      ChangeListing.Limits limits,
      long inode,
      Undo.Mode mode) {
    this.inode = inode;
    this.mode = mode;
    this.notes = notes;
    this.client = client;
    this.limits = limits;
  }

  /**
   * Returns a promoter with other options.
   *
   * @param expectedInode the clone's top directory; 0: any
   */
  public Promoter with(long expectedInode, Undo.Mode newMode) {
    return new Promoter(client, notes, limits, expectedInode, newMode);
  }

  private PromotionSender sender(String workspace, String source) {
    return new PromotionSender(client, workspace, source, inode, mode);
  }

  /** Returns true if a directory has {@code .git} at its top, so its clones should keep a base. */
  public boolean isRepository(String directory) throws IOException {
    Optional<FileStat> git =
        Attempts.get(
            () -> client.lstat(directory + "/.git"), Errno.ENOENT, Errno.ENOTDIR, Errno.EACCES);
    return git.isPresent();
  }

  public MergePlan plan(String workspace, String source, MergeOptions options) throws IOException {
    return PlanView.ofMerge(planned(workspace, source, options).resolve());
  }

  /**
   * Lists every path that a clone has changed since it was created, as {@code sandstore diff} does.
   * Each change is from the base to the clone. The version covers them all, so it is valid for
   * {@link #promote} and for {@link #merge(String, String, Optional)}.
   *
   * @throws PosixException E2BIG if there are too many; EPROTO if the clone is from below feature
   *     level 11
   */
  public MergePlan ownChanges(String workspace, String source) throws IOException {
    PlannedMerge planned = planned(workspace, source, LAND_ALL);
    if (planned.listing.all().stream().filter(each -> each.getLanding() && !each.hasOurs()).count()
        > REMOVED_MAX) {
      throw new PosixException(
          Errno.E2BIG, "%s has removed more than %d paths".formatted(workspace, REMOVED_MAX));
    }
    return PlanView.ofOwnChanges(planned);
  }

  private PlannedMerge planned(String workspace, String source, MergeOptions options)
      throws IOException {
    return new PlannedMerge(new PlannedMerge.Request(client, workspace, source, options, limits));
  }

  public Landed merge(MergePlan plan) throws IOException {
    if (!(plan instanceof PlanView view) || view.ofAll) {
      throw new PosixException(
          Errno.EINVAL, "cannot merge a plan that is not from Workspaces.plan");
    }
    return merge(view.planned, next -> next.version.equals(plan.version()), Optional.empty());
  }

  public Landed merge(String workspace, String source, Optional<String> version)
      throws IOException {
    Optional<String> ofTree = treeVersion(workspace, version);
    Optional<PlannedMerge> planned = plannedIfSupported(workspace, source);
    if (planned.isEmpty()) {
      PromotionSender sender = sender(workspace, source);
      return new Landed(sender.merge().ifTreeVersion(version).send());
    }
    if (version.isEmpty() || ofTree.isPresent()) {
      return merge(planned.get(), _ -> true, ofTree);
    }
    Predicate<PlannedMerge> reviewed =
        plan -> List.of(plan.version, plan.versionOfAll).contains(version.get());
    requireReviewed(planned.get(), reviewed);
    planned.get().requireListed(false);
    return merge(planned.get(), reviewed, Optional.empty());
  }

  /** Plans again if the cluster finds other changes than the plan has listed. */
  private Landed merge(
      PlannedMerge first, Predicate<PlannedMerge> reviewed, Optional<String> treeVersion)
      throws IOException {
    PlannedMerge plan = first;
    PlannedMerge.Request request = first.request;
    for (int attempt = 1; ; attempt++) {
      requireNoConflicts(plan);
      Directives directives = new Directives(plan.listing, plan.result());
      try {
        Landed landed =
            sender(request.workspace(), request.source())
                .ifTreeVersion(treeVersion)
                .send(plan, directives);
        plan.notes().forEach(notes);
        plan.result().losses().forEach(notes);
        return landed;
      } catch (PosixException e) {
        if (e.errno() != Errno.ESTALE || attempt == ATTEMPTS_MAX) {
          throw e;
        }
        PlannedMerge next = new PlannedMerge(request);
        requireReviewed(next, reviewed);
        if (isSameRequest(plan, directives, next.resolve())) {
          throw e;
        }
        plan = next;
      }
    }
  }

  private static boolean isSameRequest(
      PlannedMerge plan, Directives directives, PlannedMerge next) {
    return next.version.equals(plan.version)
        && digest(next).equals(digest(plan))
        && new Directives(next.listing, next.result()).all.equals(directives.all);
  }

  private static ByteString digest(PlannedMerge plan) {
    return plan.listing.digest(plan.result().unchecked(), true);
  }

  /** Makes the source equal to the clone. Returns the name of the source's snapshot. */
  public Optional<String> promote(
      String workspace, String source, boolean force, Optional<String> version) throws IOException {
    PromotionSender sender = sender(workspace, source).force(force);
    Optional<PlannedMerge> planned =
        version.isEmpty() || treeVersion(workspace, version).isPresent()
            ? Optional.empty()
            : plannedIfSupported(workspace, source);
    if (planned.isEmpty()) {
      return sender.ifTreeVersion(version).send();
    }
    requireReviewed(planned.get(), plan -> version.equals(Optional.of(plan.versionOfAll)));
    planned.get().requireListed(true);
    return sender.ifChanges(planned.get()).send();
  }

  /** Returns the version if it is the present {@code Workspaces.version}, and not a plan's. */
  private Optional<String> treeVersion(String workspace, Optional<String> version)
      throws IOException {
    if (version.isEmpty()) {
      return version;
    }
    if (!version.get().matches("[0-9a-f]{32}")) {
      throw new PosixException(Errno.EINVAL, "invalid version: expected 32 hexadecimal digits");
    }
    var op = DescribeTree.newBuilder().setDirectory(location(workspace)).setVersion(true);
    Query.Builder query = Query.newBuilder().setDescribeTree(op);
    return Attempts.get(() -> client.parts().metadata().query(query), Errno.E2BIG, Errno.EACCES)
        .map(answer -> HexFormat.of().formatHex(answer.getValue().toByteArray()))
        .filter(version.get()::equals);
  }

  /** Returns empty for a clone from below feature level 11. */
  private Optional<PlannedMerge> plannedIfSupported(String workspace, String source)
      throws IOException {
    return Attempts.get(() -> planned(workspace, source, LAND_ALL), Errno.EPROTO);
  }

  private static void requireReviewed(PlannedMerge plan, Predicate<PlannedMerge> reviewed)
      throws PosixException {
    if (!reviewed.test(plan)) {
      throw new PosixException(
          Errno.ESTALE,
          "cannot promote: the clone has changed since the given version, or its source has where"
              + " the changes land; review it again");
    }
  }

  private static void requireNoConflicts(PlannedMerge plan) throws PosixException {
    List<String> paths =
        plan.result().outcomes.values().stream()
            .filter(outcome -> outcome.action() instanceof PathOutcome.Conflict)
            .map(PathOutcome::path)
            .collect(Collectors.toCollection(ArrayList::new));
    paths.addAll(plan.result().stranded);
    if (paths.isEmpty()) {
      return;
    }
    StringBuilder listed = new StringBuilder();
    for (String path : paths) {
      listed.append(listed.isEmpty() ? "" : ", ");
      if (listed.length() + path.length() > CONFLICT_CHARS_MAX) {
        listed.append("...");
        break;
      }
      listed.append(path);
    }
    throw new PosixException(
        Errno.ESTALE,
        "cannot merge: the clone and its source have both changed %d of the paths: %s"
            .formatted(paths.size(), listed));
  }
}
