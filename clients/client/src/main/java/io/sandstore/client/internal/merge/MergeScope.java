package io.sandstore.client.internal.merge;

import io.sandstore.client.MergePlan;
import io.sandstore.client.internal.tree.AtomicFile;
import io.sandstore.rpc.PosixException;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.wire.Errno;
import io.sandstore.wire.MergeDirective;
import java.io.Closeable;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * The exceptions to the merge by path: what {@link Repositories} have decided, and what stays out.
 * Closing releases their local files. Not thread-safe.
 */
public final class MergeScope implements Closeable {

  /** A directive inside a skipped path, with the contents that it writes, if any. */
  public record Step(MergeDirective directive, Optional<AtomicFile.Content> contents) {}

  /** Brings commits into the source. */
  public interface Delivery extends Closeable {
    /** Copies what nothing refers to yet, and returns the steps that complete the merge. */
    List<Step> prepareMerge() throws IOException;

    /** Creates the branches, and changes no checkout. */
    void deliverBranches() throws IOException;

    /** Identifies the state of the source's repositories. */
    String state();
  }

  final Map<String, PathOutcome.Action> decided = new HashMap<>();

  /** By a file's new path, its path in the source. */
  final Map<String, String> renames = new HashMap<>();

  /** The tops of what stays as it is in the source. */
  final NavigableSet<String> skipped = new TreeSet<>();

  /** Those among them whose changes must still fail the command, so that no new commit is lost. */
  final Set<String> checked = new HashSet<>();

  /** The paths whose lines are never merged. */
  final Set<String> whole = new HashSet<>();

  /** Those among them that a review only counts, unless they conflict. */
  final Set<String> counted = new HashSet<>();

  final List<MergePlan.Ignored> ignored = new ArrayList<>();
  final List<MergePlan.Branch> branches = new ArrayList<>();
  final List<String> notes = new ArrayList<>();
  final List<String> versionParts = new ArrayList<>();
  final Set<String> usedResolutions = new HashSet<>();
  Optional<Delivery> delivery = Optional.empty();

  private final ChangeListing listing;

  MergeScope(ChangeListing listing) {
    this.listing = listing;
  }

  public ChangeListing listing() {
    return listing;
  }

  /** Sets the result for the file at a listed path. Directories follow from their files. */
  public void decide(String path, PathOutcome.Action action) {
    decided.put(path, action);
  }

  public void showAsRenamed(String from, String to) {
    renames.put(to, from);
  }

  /** Records that the request's resolution of a path has been applied. */
  public void resolved(String path) {
    usedResolutions.add(path);
  }

  /** Lets nothing at or below a path land. It may change until the merge. */
  public void skip(String path) {
    if (listing.find(path) != null) {
      skipped.add(path);
    }
  }

  /** Like {@link #skip}, but a change outside other skipped paths makes the merge plan again. */
  public void skipChecked(String path) {
    skip(path);
    checked.add(path);
  }

  /** Lets one side's file land, or conflict. */
  public void landWhole(String path, boolean shown) {
    whole.add(path);
    if (!shown) {
      counted.add(path);
    }
  }

  public void add(MergePlan.Ignored files) {
    ignored.add(files);
  }

  public void add(MergePlan.Branch branch) {
    branches.add(branch);
    addToVersion(String.join("\0", branch.repository(), branch.name(), branch.commit()));
  }

  public void note(String text) {
    notes.add(text);
  }

  /** The text must not depend on resolutions. */
  public void addToVersion(String text) {
    versionParts.add(text);
  }

  public void deliverWith(Delivery commits) {
    delivery = Optional.of(commits);
  }

  public boolean isSkipped(String path) {
    return skipped.contains(path)
        || ClusterPaths.ancestors(path).stream().anyMatch(skipped::contains);
  }

  /**
   * Rejects a result of git inside a skipped path, which would be committed without being shown.
   */
  void requireNoneHidden() throws PosixException {
    for (Map.Entry<String, PathOutcome.Action> each : new TreeMap<>(decided).entrySet()) {
      if (!(each.getValue() instanceof PathOutcome.KeepTheirs) && isSkipped(each.getKey())) {
        throw new PosixException(
            Errno.EINVAL,
            "cannot merge: the workspace's commits change %s, which is in a submodule, another repository or a virtual environment: take it out of them"
                .formatted(each.getKey()));
      }
    }
  }

  @Override
  public void close() throws IOException {
    if (delivery.isPresent()) {
      delivery.get().close();
    }
  }
}
