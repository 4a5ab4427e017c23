package io.sandstore.client.internal.merge;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.eclipse.jgit.lib.AnyObjectId;
import org.eclipse.jgit.lib.Constants;
import org.eclipse.jgit.lib.FileMode;
import org.eclipse.jgit.lib.ObjectId;
import org.eclipse.jgit.revwalk.RevCommit;
import org.eclipse.jgit.revwalk.RevWalk;
import org.eclipse.jgit.treewalk.CanonicalTreeParser;

/**
 * Finds and checks the objects that a source needs for some commits. Only what the source's
 * references reach counts as present: git may prune anything else, or parts of it. Not thread-safe.
 */
final class NewObjects {
  // Looking at fewer references or parents can only add objects that the source has already.
  private static final int SOURCE_TIPS_MAX = 32;
  private static final int PARENTS_MAX = 8;

  private static final int BATCH_TREES = 128;

  /** A tree, and those at its path in the parents of its commit. */
  private record Comparison(ObjectId tree, List<ObjectId> parents) {}

  private record Entry(int mode, ObjectId id) {}

  private final VerifiedObjects objects;
  private final TransferLimits limits;
  private final RevWalk walk;
  private final Set<String> sourceIds;
  private final List<RevCommit> sourceTips = new ArrayList<>();
  private final Map<ObjectId, Integer> types = new LinkedHashMap<>();

  /** By pair, not by tree: two trees that each rely on the other would lose their common files. */
  private final Set<Comparison> seen = new HashSet<>();

  private final ArrayDeque<Comparison> pending = new ArrayDeque<>();

  NewObjects(VerifiedObjects objects, GitDirectory source, TransferLimits limits)
      throws IOException {
    this.objects = objects;
    this.limits = limits;
    this.walk = new RevWalk(objects);
    this.sourceIds = new HashSet<>(source.refs().values());
    // Each tip may cost a read, so the others count only when a walk meets them.
    List<ObjectId> first =
        source.refs().headMap("refs/stash").values().stream()
            .filter(ObjectId::isId)
            .distinct()
            .limit(SOURCE_TIPS_MAX)
            .map(ObjectId::fromString)
            .toList();
    objects.prefetch(first);
    for (ObjectId id : first) {
      addSourceTip(id);
    }
  }

  /** Returns false unless the ID is a further reference of the source, to a commit that it has. */
  private boolean addSourceTip(AnyObjectId id) throws IOException {
    try {
      return sourceIds.remove(id.name())
          && objects.isInSource(id)
          && walk.parseAny(id) instanceof RevCommit commit
          && sourceTips.add(commit);
    } catch (TransferException _) {
      return false; // A broken branch of the source need not concern the workspace.
    }
  }

  private List<RevCommit> newCommits(RevCommit tip) throws IOException {
    List<RevCommit> commits = new ArrayList<>();
    RevCommit next;
    do {
      commits.clear();
      walk.reset();
      walk.markStart(tip);
      for (RevCommit known : sourceTips) {
        walk.markUninteresting(known);
      }
      for (next = walk.next(); next != null && !addSourceTip(next); next = walk.next()) {
        commits.add(next);
      }
    } while (next != null);
    return commits;
  }

  /** Adds the commits that a tip reaches and the source does not, and returns them newest first. */
  List<RevCommit> addCommits(ObjectId tip) throws IOException {
    if (!(walk.parseAny(tip) instanceof RevCommit start)) {
      throw new TransferException("object " + tip.name() + " is not a commit");
    }
    List<RevCommit> commits = newCommits(start);
    for (RevCommit commit : commits) {
      walk.parseBody(commit);
      ObjectChecks.checkCommit(commit, commit.getRawBuffer());
      add(commit.copy(), Constants.OBJ_COMMIT);
      List<ObjectId> parents = new ArrayList<>();
      for (int i = 0; i < Math.min(commit.getParentCount(), PARENTS_MAX); i++) {
        walk.parseHeaders(commit.getParent(i));
        parents.add(commit.getParent(i).getTree().copy());
      }
      compareLater(commit.getTree().copy(), parents);
    }
    return commits;
  }

  /** Returns the type of every object that the added commits need. */
  Map<ObjectId, Integer> all() throws IOException {
    while (!pending.isEmpty()) {
      List<Comparison> batch = new ArrayList<>();
      List<ObjectId> trees = new ArrayList<>();
      while (!pending.isEmpty() && batch.size() < BATCH_TREES) {
        batch.add(pending.removeFirst());
        trees.add(batch.getLast().tree);
        trees.addAll(batch.getLast().parents);
      }
      objects.prefetch(trees);
      for (Comparison next : batch) {
        compare(next);
      }
    }
    return types;
  }

  private void compareLater(ObjectId tree, List<ObjectId> parents) throws TransferException {
    Comparison comparison = new Comparison(tree, parents);
    if (!parents.contains(tree) && seen.add(comparison)) {
      TransferLimits.require("changed directories", seen.size(), limits.objects());
      pending.add(comparison);
    }
  }

  private void compare(Comparison next) throws IOException {
    byte[] raw = objects.read(next.tree, Constants.OBJ_TREE);
    ObjectChecks.checkTree(next.tree, raw);
    add(next.tree, Constants.OBJ_TREE);
    Map<String, Entry> changed = entries(raw);
    Map<String, List<ObjectId>> subtrees = new HashMap<>();
    for (ObjectId parent : next.parents) {
      entries(objects.read(parent, Constants.OBJ_TREE))
          .forEach(
              (name, old) -> {
                changed.remove(name, old);
                if (old.mode == FileMode.TYPE_TREE && changed.containsKey(name)) {
                  subtrees.computeIfAbsent(name, _ -> new ArrayList<>()).add(old.id);
                }
              });
    }
    for (Map.Entry<String, Entry> named : changed.entrySet()) {
      Entry entry = named.getValue();
      String name = new String(named.getKey().getBytes(ISO_8859_1), UTF_8);
      ObjectChecks.checkEntry(next.tree, name, entry.mode, entry.id, objects);
      if (entry.mode == FileMode.TYPE_TREE) {
        compareLater(entry.id, subtrees.getOrDefault(named.getKey(), List.of()));
      } else if (entry.mode != FileMode.TYPE_GITLINK) {
        add(entry.id, Constants.OBJ_BLOB);
      }
    }
  }

  /** The keys have one character for each byte of a name, which need not be UTF-8. */
  private static Map<String, Entry> entries(byte[] tree) {
    Map<String, Entry> entries = new LinkedHashMap<>();
    CanonicalTreeParser parser = new CanonicalTreeParser();
    for (parser.reset(tree); !parser.eof(); parser.next(1)) {
      byte[] name = new byte[parser.getNameLength()];
      parser.getName(name, 0);
      entries.put(
          new String(name, ISO_8859_1),
          new Entry(parser.getEntryRawMode(), parser.getEntryObjectId()));
    }
    return entries;
  }

  private void add(ObjectId id, int type) throws TransferException {
    if (types.computeIfAbsent(id, _ -> type) != type) {
      throw new TransferException("object " + id.name() + " has the wrong type");
    }
    TransferLimits.require("new objects", types.size(), limits.objects());
  }
}
