package io.sandstore.namespace.internal.query;

import io.sandstore.namespace.internal.auth.Callers;
import io.sandstore.namespace.internal.effect.BoundedWalk;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.state.Access;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.Tree;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Limits;
import io.sandstore.tree.internal.TreeListings;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Credentials;
import io.sandstore.wire.ListCloneChanges;
import io.sandstore.wire.Location;
import io.sandstore.wire.Query;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;

/** Finds the directories on whose names, and on whose files, the result of a request depends. */
public final class Consulted {

  private final Tree tree;
  private final Set<Long> directories = new LinkedHashSet<>();

  private Consulted(Tree tree) {
    this.tree = tree;
  }

  public static Set<Long> by(Query query, Answer answer, Tree tree) {
    Consulted consulted = new Consulted(tree);
    consulted.subject(query);
    consulted.entries(answer);
    consulted.directories.addAll(TreeListings.directories(query.getReadTree(), answer));
    answer.getListingsList().forEach(consulted::entries);
    return consulted.directories;
  }

  /** Returns those that a command reads, beyond what it has {@code Touched}. */
  public static Set<Long> by(Consumer<Consulted> command, Tree tree) {
    Consulted consulted = new Consulted(tree);
    command.accept(consulted);
    return consulted.directories;
  }

  /** Returns the directories below which a query reads everything. */
  public static List<Location> trees(Query query) {
    if (query.hasCheckDeletion()) {
      return List.of(query.getCheckDeletion().getLocation());
    }
    if (query.hasDiffTrees()) {
      return List.of(query.getDiffTrees().getBefore(), query.getDiffTrees().getNow());
    }
    if (query.hasListCloneChanges()) {
      ListCloneChanges op = query.getListCloneChanges();
      return op.hasSource()
          ? List.of(op.getWorkspace(), op.getSource())
          : List.of(op.getWorkspace());
    }
    return query.getDescribeTree().getVersion()
        ? List.of(query.getDescribeTree().getDirectory())
        : List.of();
  }

  /** Returns the inodes of those of the directories that the caller may list. */
  public static Set<Long> tops(
      NamespaceState state, List<Location> trees, boolean named, Credentials credentials) {
    Set<Long> tops = new LinkedHashSet<>();
    for (Location location : trees) {
      try {
        Access caller = Callers.identify(state, named, credentials);
        Inode top = BoundedWalk.directory(state, location, caller);
        BoundedWalk.requireRead(caller, top, "");
        tops.add(top.id());
      } catch (Refused refused) {
        // The request is refused as well.
      }
    }
    return tops;
  }

  private void entries(Answer listing) {
    listing.getEntriesList().forEach(entry -> inode(entry.getAttributes().getInode()));
  }

  private void subject(Query query) {
    switch (query.getOpCase()) {
      case LOOKUP ->
          file(
              query.getLookup().getInode(),
              query.getLookup().getLocation(),
              !query.getLookup().getNoFollow());
      case ACCESS -> file(query.getAccess().getInode(), query.getAccess().getLocation(), true);
      case READ_LINK ->
          file(query.getReadLink().getInode(), query.getReadLink().getLocation(), false);
      case GET_XATTR ->
          file(
              query.getGetXattr().getInode(),
              query.getGetXattr().getLocation(),
              !query.getGetXattr().getNoFollow());
      case LIST_XATTRS ->
          file(
              query.getListXattrs().getInode(),
              query.getListXattrs().getLocation(),
              !query.getListXattrs().getNoFollow());
      case READ_DIRECTORY -> file(0, query.getReadDirectory().getLocation(), true);
      case LOOKUP_RANGES ->
          query.getLookupRanges().getRangesList().stream()
              .limit(Limits.LOOKUP_RANGES_MAX)
              .forEach(range -> file(0, range.getLocation(), true));
      case LAYOUT -> inode(query.getLayout().getInode());
      case LIST_SNAPSHOTS -> file(0, query.getListSnapshots().getDirectory(), true);
      case DESCRIBE_TREE -> file(0, query.getDescribeTree().getDirectory(), true);
      case DIFF_TREES, CHECK_DELETION, LIST_CLONE_CHANGES ->
          trees(query).forEach(top -> file(0, top, true));
      case STAT_FS -> {
        if (query.getStatFs().hasLocation()) {
          file(0, query.getStatFs().getLocation(), true);
        }
      }
      case LIST_SCHEDULES -> file(0, query.getListSchedules().getDirectory(), true);
      case GET_GRANTS -> file(0, query.getGetGrants().getLocation(), true);
      case READ_TREE, GET_HELD_SPACE, INSPECT -> {}
      case LIST_QUOTAS, WATCH, GET_LOCK, GET_ACCOUNTS, OP_NOT_SET -> {}
    }
  }

  public void file(long id, Location location, boolean follow) {
    if (id != 0) {
      inode(id);
      return;
    }
    try {
      tree.resolveForLeases(
              location,
              follow || tree.asksForDirectory(location),
              name -> directories.add(name.parent()))
          .inode()
          .ifPresent(found -> directories.add(Tree.scope(found)));
    } catch (Refused refused) {
      // The refusal depends on the directories that were searched.
    }
  }

  public void inode(long id) {
    directories.addAll(tree.scopes(id, 1));
  }
}
