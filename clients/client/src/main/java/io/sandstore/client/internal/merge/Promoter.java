package io.sandstore.client.internal.merge;

import static io.sandstore.client.internal.metadata.MetadataClient.location;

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
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;

/** Plans, merges and promotes clones. {@code Workspaces} documents the operations. Thread-safe. */
public final class Promoter {
  /** A plain promotion can remove more, but it cannot check their digest. */
  private static final int REMOVED_MAX = 100_000;

  private static final int CONFLICT_CHARS_MAX = 8192;

  /** What git ignores lands too, unless a caller asks for a plan. */
  private static final MergeOptions LAND_ALL = MergeOptions.DEFAULT.withLandIgnored(true);

  /** See {@link #withPlan}. */
  public interface PlanUser {
    void accept(MergePlan plan) throws IOException;
  }

  private final SandstoreClient client;
  private final Repositories repositories;
  private final ChangeListing.Limits limits;
  private final long inode;
  private final Undo.Mode mode;

  public Promoter(SandstoreClient client, Repositories repositories) {
    this(client, repositories, ChangeListing.Limits.DEFAULT, 0, Undo.Mode.SNAPSHOT);
  }

  Promoter(
      SandstoreClient client,
      Repositories repositories,
      ChangeListing.Limits limits,
      long inode,
      Undo.Mode mode) {
    this.client = client;
    this.repositories = repositories;
    this.limits = limits;
    this.inode = inode;
    this.mode = mode;
  }

  /**
   * Returns a promoter with other options.
   *
   * @param expectedInode the clone's top directory; 0: any
   */
  public Promoter with(long expectedInode, Undo.Mode newMode) {
    return new Promoter(client, repositories, limits, expectedInode, newMode);
  }

  private PromotionSender sender(String workspace, String source) {
    return new PromotionSender(client, workspace, source, inode, mode);
  }

  public MergePlan plan(String workspace, String source, MergeOptions options) throws IOException {
    try (PlannedMerge planned = planned(workspace, source, options, repositories)) {
      return PlanView.ofMerge(planned.resolve());
    }
  }

  /** Runs code that may land a plan, which then is not computed again. */
  public void withPlan(String workspace, String source, MergeOptions options, PlanUser user)
      throws IOException {
    try (PlannedMerge planned = planned(workspace, source, options, repositories)) {
      user.accept(PlanView.ofMerge(planned.resolve()));
    }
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
    PlannedMerge planned = planned(workspace, source, LAND_ALL, Repositories.UNMERGED);
    if (planned.listing.all().stream().filter(each -> each.getLanding() && !each.hasOurs()).count()
        > REMOVED_MAX) {
      throw new PosixException(
          Errno.E2BIG, "%s has removed more than %d paths".formatted(workspace, REMOVED_MAX));
    }
    return PlanView.ofOwnChanges(planned);
  }

  private PlannedMerge planned(
      String workspace, String source, MergeOptions options, Repositories deciding)
      throws IOException {
    return PlannedMerge.of(new MergeRequest(client, workspace, source, options, limits), deciding);
  }

  public Landed merge(MergePlan plan) throws IOException {
    PlannedMerge planned = plannedOf(plan);
    if (inode != 0 && client.lstat(plan.workspace()).inode() != inode) {
      throw new PosixException(
          Errno.ESTALE,
          plan.workspace() + " is another clone than the expected one: it was created again");
    }
    return merge(planned.open(), next -> next.version.equals(plan.version()), Optional.empty());
  }

  /** Creates the branches of a plan in the source, whether or not it has conflicts. */
  public void deliverBranches(MergePlan plan) throws IOException {
    PlannedMerge planned = plannedOf(plan);
    for (int attempt = 1; ; attempt++) {
      try (PlannedMerge now = planned.open()) {
        requireReviewed(now, next -> next.scope.branches.equals(plan.branches()));
        if (now.scope.delivery.isEmpty()
            || Attempts.run(now.scope.delivery.get()::deliverBranches, Errno.ESTALE)) {
          return;
        } else if (attempt == PlannedMerge.ATTEMPTS_MAX) {
          throw new PosixException(Errno.ESTALE, plan.source() + " keeps changing: try again");
        }
      }
    }
  }

  private static PlannedMerge plannedOf(MergePlan plan) throws PosixException {
    if (!(plan instanceof PlanView view) || view.ofAll) {
      throw new PosixException(
          Errno.EINVAL, "cannot merge a plan that is not from Workspaces.plan");
    }
    return view.planned;
  }

  public Landed merge(String workspace, String source, Optional<String> version)
      throws IOException {
    Optional<String> ofTree = treeVersion(workspace, version);
    Optional<PlannedMerge> planned = plannedIfSupported(workspace, source, repositories);
    if (planned.isEmpty()) {
      PromotionSender sender = sender(workspace, source);
      return new Landed(sender.merge().ifTreeVersion(version).send());
    }
    if (version.isEmpty() || ofTree.isPresent()) {
      return merge(planned.get(), _ -> true, ofTree);
    }
    try (PlannedMerge first = planned.get()) {
      first.requireListed(false);
      return merge(
          first,
          plan -> List.of(plan.version, plan.versionOfAll).contains(version.get()),
          Optional.empty());
    }
  }

  /** Plans again if the cluster finds other changes than the plan has listed. Closes each plan. */
  private Landed merge(
      PlannedMerge first, Predicate<PlannedMerge> reviewed, Optional<String> treeVersion)
      throws IOException {
    MergeRequest request = first.request;
    List<Object> refused = List.of();
    PosixException refusal = null;
    for (int attempt = 1; ; attempt++) {
      try (PlannedMerge plan =
          attempt == 1 ? first : PlannedMerge.of(request, first.repositories)) {
        requireReviewed(plan, reviewed);
        requireNoConflicts(plan.resolve());
        Directives directives = new Directives(plan.listing, plan.result());
        List<Object> command =
            List.of(
                plan.listing.digest(plan.result().unchecked(), true),
                directives.all,
                plan.scope.delivery.map(MergeScope.Delivery::state));
        if (refusal != null && (command.equals(refused) || attempt > PlannedMerge.ATTEMPTS_MAX)) {
          throw refusal;
        }
        try {
          return sender(request.workspace(), request.source())
              .ifTreeVersion(treeVersion)
              .send(plan, directives);
        } catch (PosixException e) {
          if (e.errno() != Errno.ESTALE) {
            throw e;
          }
          refusal = e;
          refused = command;
        }
      }
    }
  }

  /** Makes the source equal to the clone. Returns the name of the source's snapshot. */
  public Optional<String> promote(
      String workspace, String source, boolean force, Optional<String> version) throws IOException {
    PromotionSender sender = sender(workspace, source).force(force);
    Optional<PlannedMerge> planned =
        version.isEmpty() || treeVersion(workspace, version).isPresent()
            ? Optional.empty()
            : plannedIfSupported(workspace, source, Repositories.UNMERGED);
    if (planned.isPresent()) {
      PlannedMerge plan = planned.get();
      requireReviewed(plan, _ -> version.equals(Optional.of(plan.versionOfAll)));
      plan.requireListed(true);
      GitGuard.requireOnlyData(plan.request, plan.listing);
      return sender.ifChanges(plan.request, plan.listing).send();
    }
    MergeRequest request = new MergeRequest(client, workspace, source, LAND_ALL, limits);
    Optional<ChangeListing> listing =
        Repositories.isAt(client, source)
            ? Attempts.get(() -> request.list(false), Errno.EPROTO)
            : Attempts.get(() -> request.list(false), Errno.EPROTO, Errno.E2BIG);
    if (listing.isPresent() && Repositories.isTouched(request, listing.get())) {
      GitGuard.requireOnlyData(request, listing.get());
      var _ = sender.ifChanges(request, listing.get());
    }
    return sender.ifTreeVersion(version).send();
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
  private Optional<PlannedMerge> plannedIfSupported(
      String workspace, String source, Repositories deciding) throws IOException {
    return Attempts.get(() -> planned(workspace, source, LAND_ALL, deciding), Errno.EPROTO);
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
            .toList();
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
