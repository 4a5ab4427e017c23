package io.sandstore.client.internal.merge;

import static io.sandstore.client.internal.metadata.MetadataClient.location;

import com.google.protobuf.ByteString;
import io.sandstore.client.FileStat;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.merge.PathVersions.Attributes;
import io.sandstore.client.internal.transport.FromWire;
import io.sandstore.rpc.PosixException;
import io.sandstore.task.internal.OrderedTasks;
import io.sandstore.tree.internal.ChangeDigest;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.wire.Answer;
import io.sandstore.wire.CloneChange;
import io.sandstore.wire.Errno;
import io.sandstore.wire.FileType;
import io.sandstore.wire.ListCloneChanges;
import io.sandstore.wire.Query;
import java.io.IOException;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SequencedMap;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Gatherers;
import org.jspecify.annotations.Nullable;

/** The paths that a clone and its source have changed, in the cluster's order. Not thread-safe. */
public final class ChangeListing {

  /**
   * The bounds of a listing.
   *
   * @param paths of the clone; more fail the listing
   * @param newDirectory the entries below one new directory; more are not listed, and neither are
   *     those that would leave fewer than this many paths for other changes
   * @param sourcePaths that only the source has changed; with more, none is listed
   */
  public record Limits(int paths, int newDirectory, int sourcePaths) {
    static final Limits DEFAULT = new Limits(300_000, 100_000, 100_000);
  }

  private static final int ATTEMPTS_MAX = 3;

  /** With the longest paths, a request has about 256 KiB. */
  private static final int LOOKUPS_MAX = 64;

  private final SequencedMap<String, CloneChange> changes = new LinkedHashMap<>();
  private final Set<String> unlisted = new HashSet<>();
  private final ListCloneChanges.Builder query;
  private final SandstoreClient client;
  private final Limits limits;

  private int sourcePaths;

  /** The topmost new directory around the last path, if there is one. */
  private String newDirectory = "";

  private int newEntries;

  private ChangeListing(SandstoreClient client, ListCloneChanges.Builder query, Limits limits) {
    this.client = client;
    this.query = query;
    this.limits = limits;
  }

  /**
   * @param sourceChanges also list the paths that only the source has changed
   * @throws PosixException E2BIG above the limit; EPROTO if the clone is from below feature level
   *     11
   */
  static ChangeListing read(
      SandstoreClient client, String workspace, String source, boolean sourceChanges, Limits limits)
      throws IOException {
    for (int attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      ListCloneChanges.Builder query =
          ListCloneChanges.newBuilder()
              .setWorkspace(location(workspace))
              .setSource(location(source))
              .setSourceChanges(sourceChanges);
      ChangeListing listing = new ChangeListing(client, query, limits);
      boolean more = true;
      while (more) {
        Query.Builder next = Query.newBuilder().setListCloneChanges(query);
        more = listing.addPage(client.parts().metadata().query(next));
      }
      if (listing.hasAllDirectories()) {
        return listing;
      }
    }
    throw new PosixException(
        Errno.ESTALE,
        "cannot list the changes of %s: it keeps changing; stop what writes to it"
            .formatted(workspace));
  }

  /** A directory that got its first change between two pages is missing. */
  private boolean hasAllDirectories() {
    return changes.values().stream()
        .filter(CloneChange::getLanding)
        .allMatch(change -> changes.keySet().containsAll(ClusterPaths.ancestors(change.getPath())));
  }

  /** Returns true if more follow, and moves the query there. */
  private boolean addPage(Answer page) throws PosixException {
    for (CloneChange change : page.getCloneChangesList()) {
      if (!change.getInNewDirectory()) {
        newDirectory = change.getPath();
        newEntries = 0;
      } else if (++newEntries > limits.newDirectory
          || changes.size() - sourcePaths > limits.paths - limits.newDirectory) {
        while (!changes.isEmpty() && changes.lastEntry().getValue().getInNewDirectory()) {
          changes.pollLastEntry();
        }
        unlisted.add(newDirectory);
        query.setAfter(newDirectory).setPastEntries(true);
        return true;
      }
      add(change);
    }
    query.setAfter(page.getTarget()).setPastEntries(false);
    if (query.getSourceChanges() && sourcePaths > limits.sourcePaths) {
      query.setSourceChanges(false);
      changes.values().removeIf(ChangeListing::isOnlyOfSource);
      sourcePaths = 0;
    }
    return page.getMore();
  }

  private void add(CloneChange change) throws PosixException {
    changes.put(change.getPath(), change);
    sourcePaths += isOnlyOfSource(change) ? 1 : 0;
    if (changes.size() - sourcePaths > limits.paths) {
      throw new PosixException(
          Errno.E2BIG,
          "cannot list the changes of %s: there are more than %d; remove generated files from it"
              .formatted(query.getWorkspace().getPath(), limits.paths));
    }
  }

  /** A directory of the clone may be above one of its changes. */
  private static boolean isOnlyOfSource(CloneChange change) {
    return !change.getLanding() && !isDirectory(change.getOurs());
  }

  /** Returns the paths that the clone has changed, or whose directory it has removed. */
  public List<CloneChange> landing() {
    return changes.values().stream().filter(CloneChange::getLanding).toList();
  }

  /**
   * Returns the present versions of any paths, changed or not. Needs feature level 13. No symbolic
   * link is followed.
   */
  public Map<String, CloneChange> lookUp(Collection<String> paths) throws IOException {
    return lookUp(client, query.getWorkspace().getPath(), query.getSource().getPath(), paths);
  }

  /** Likewise, without a listing. */
  public static Map<String, CloneChange> lookUp(
      SandstoreClient client, String workspace, String source, Collection<String> paths)
      throws IOException {
    Map<String, CloneChange> found = new HashMap<>();
    OrderedTasks<Answer> pages =
        OrderedTasks.ofQueries(
            client.parts().host(),
            page -> page.getCloneChangesList().forEach(each -> found.put(each.getPath(), each)));
    for (List<String> page : paths.stream().gather(Gatherers.windowFixed(LOOKUPS_MAX)).toList()) {
      var op =
          ListCloneChanges.newBuilder()
              .setWorkspace(location(workspace))
              .setSource(location(source))
              .addAllPaths(page);
      pages.add(() -> client.parts().metadata().query(Query.newBuilder().setListCloneChanges(op)));
    }
    pages.finish();
    return found;
  }

  /**
   * Adds paths and the directories above them.
   *
   * @throws PosixException ESTALE if one has changed since the listing
   */
  public void include(Collection<String> paths) throws IOException {
    Set<String> all = new TreeSet<>(paths);
    paths.forEach(path -> all.addAll(ClusterPaths.ancestors(path)));
    for (CloneChange now : lookUp(all).values()) {
      CloneChange listed = changes.putIfAbsent(now.getPath(), now);
      if (listed == null
          ? now.getLanding()
          : !listed.getTheirs().getIdentity().equals(now.getTheirs().getIdentity())) {
        throw new PosixException(Errno.ESTALE, now.getPath() + " keeps changing");
      }
    }
  }

  public Collection<CloneChange> all() {
    return changes.values();
  }

  public @Nullable CloneChange find(String path) {
    return changes.get(path);
  }

  public CloneChange get(String path) {
    return Objects.requireNonNull(changes.get(path), path);
  }

  /** Returns the new directories whose entries are too many to list. */
  public Set<String> unlisted() {
    return unlisted;
  }

  /** Returns {@code PromoteClone.changes_digest}. */
  ByteString digest(Set<String> skipped, boolean withNewDirectories) {
    ChangeDigest digest = new ChangeDigest();
    String prefix = null;
    for (CloneChange change : changes.values()) {
      if (prefix != null && change.getPath().startsWith(prefix)) {
        continue;
      }
      if (skipped.contains(change.getPath())) {
        prefix = change.getPath() + "/";
      } else if (change.getLanding() && (withNewDirectories || !change.getInNewDirectory())) {
        digest.add(
            change.getPath(), change.getOurs().getIdentity(), change.getTheirs().getIdentity());
      }
    }
    return digest.finish();
  }

  /** Is false for an absent file. */
  public static boolean isDirectory(CloneChange.File file) {
    return file.getAttributes().getType() == FileType.DIRECTORY;
  }

  public static @Nullable FileStat stat(CloneChange.File file) {
    return file.hasAttributes() ? FromWire.stat(file.getAttributes()) : null;
  }

  static PathVersions versions(CloneChange change) {
    boolean ours = change.getOursReattributed();
    Attributes attributes = ours ? Attributes.OURS : Attributes.UNCHANGED;
    if (change.getTheirsReattributed()) {
      Attributes both =
          change.getSameAttributes() ? Attributes.BOTH_ALIKE : Attributes.BOTH_DIFFERENTLY;
      attributes = ours ? both : Attributes.THEIRS;
    }
    return new PathVersions(
        change.getPath(),
        stat(change.getBase()),
        stat(change.getOurs()),
        stat(change.getTheirs()),
        change.getOursChanged(),
        change.getTheirsChanged(),
        change.getSameContents(),
        attributes);
  }
}
