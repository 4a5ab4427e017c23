package io.sandstore.trees.copy;

import io.sandstore.client.FileStat;
import io.sandstore.client.internal.tree.ModeLimit;
import io.sandstore.client.internal.tree.ModeLimits;
import io.sandstore.rpc.PosixException;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.file.NotDirectoryException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Lists the two sides of a copy for a {@link ListingMerge}, and records what cannot be copied. */
final class CopyPlanner {
  /** Files are copied by path, and neither a cluster nor Linux accepts a longer one. */
  private static final int PATH_MAX = 4096;

  final ModeLimits limits;

  private final CopyContext context;
  private final CopyOptions options;
  private final CopySource source;
  private final CopySource target;

  /** The sources of each local top so far. One download must not overwrite its own files. */
  private final Map<String, Set<String>> downloaded = new HashMap<>();

  private final Set<Path> storedTops = new HashSet<>();
  private final LocalPartials localPartials = new LocalPartials();

  CopyPlanner(CopyContext context, CopySource source, CopySource target) {
    this.context = context;
    this.options = context.options();
    this.source = source;
    this.target = target;
    this.limits =
        new ModeLimits(context.client(), context.outages(), options.preserve, source, target);
  }

  /** Returns a planner for the same sides whose warnings and failures go unreported. */
  CopyPlanner silent() {
    return new CopyPlanner(
        new CopyContext(
            context.client(),
            options,
            _ -> {},
            new EntryFailures(_ -> {}),
            context.outages(),
            context.temporaries()),
        source,
        target);
  }

  void add(CopyPlan plan, CopyStep.Root root, CopyEntry top, Entries rest, boolean named)
      throws IOException {
    if (!named
        && options.excludes.matchesName(ClusterPaths.name(root.to()), top.stat().isDirectory())) {
      if (top.stat().isDirectory()) {
        context
            .listener()
            .notice("warning: " + root.from() + " itself matches --exclude and is skipped");
      }
      return;
    }
    if (source instanceof LocalSource
        && top.stat().isFile()
        && PartialFiles.hasPartialName(root.from())
        && PartialFiles.hasPartialName(root.to())) {
      context.listener().notice("warning: skipped the unfinished download " + root.from());
      return;
    }
    try (Entries present = listTarget(root.to(), top.stat());
        NameCollisions collisions = new NameCollisions(root, plan, context.failures())) {
      Checks checks = new Checks(root, collisions);
      if (checks.downloads && !named && !collisions.admitsTop(storedTops)) {
        return;
      }
      new ListingMerge(
              options,
              plan,
              root,
              checks.readable(present),
              new ContentComparison(context, source, target),
              checks)
          .run(top, rest);
      if (!options.dryRun) { // It may write to the target's disk.
        collisions.resolve();
      }
      checks.leftovers.removeSuperseded(plan);
      if (checks.downloads && top.stat().isFile()) {
        for (String partial : localPartials.of(root.to(), top.stat())) {
          CopyStep.Root at = new CopyStep.Root(root.from(), partial);
          plan.surplus.add(new CopyStep(CopyStep.Kind.LEFTOVER, at, top, null, 0));
        }
      }
      plan.recount();
      checks.finish();
    }
  }

  private Entries listTarget(String path, FileStat wanted) throws IOException {
    // A single file needs no lookup, unless it is to be compared.
    Optional<FileStat> top =
        wanted.isDirectory() || options.resumes()
            ? target.find(path, wanted.isDirectory())
            : Optional.empty();
    if (top.isEmpty()) {
      return Entries.of(List.of());
    } else if (options.syncs() && !top.get().isDirectory()) {
      throw new NotDirectoryException(path);
    }
    return target.list(path, top.get(), CopySource.Scan.TARGET);
  }

  private final class Checks implements ListingMerge.Observer {
    final boolean downloads = target instanceof LocalSource;
    final Leftovers leftovers = new Leftovers(context.client().parts().host().clock().millis());
    private final CopyStep.Root root;
    private final NameCollisions collisions;
    private boolean targetIncomplete;
    private long outsideLinks;
    private String firstOutsideLink = "";

    Checks(CopyStep.Root root, NameCollisions collisions) {
      this.root = root;
      this.collisions = collisions;
    }

    /** Leaves out what cannot be listed, such as the contents of a write-only directory. */
    Entries readable(Entries present) {
      return new Entries() {
        @Override
        public @Nullable CopyEntry next() throws IOException {
          CopyEntry entry = present.next();
          for (; entry != null && entry.error() != null; entry = present.next()) {
            targetIncomplete = true;
            if (options.delete && !options.excludes.matches(entry)) {
              fails(ClusterPaths.join(root.to(), entry.path()), entry.error());
            }
          }
          return entry;
        }

        @Override
        public void skip() {
          present.skip();
        }

        @Override
        public void seek(String path) {
          present.seek(path);
        }
      };
    }

    @Override
    public void fails(String path, IOException error) throws IOException {
      context.failures().addOrThrow(path, error);
    }

    @Override
    public boolean admits(CopyStep step) throws IOException {
      return context.failures().attempt(step.from(), () -> requireCopyable(step))
          && (!downloads || admitsLocally(step));
    }

    private void requireCopyable(CopyStep step) throws IOException {
      CopyEntry entry = step.entry();
      if (entry.path().length() + root.to().length() > PATH_MAX) {
        throw new PosixException(
            Errno.ENAMETOOLONG,
            "cannot copy " + step.from() + ": its path would exceed " + PATH_MAX + " bytes");
      } else if (entry.isSpecial()) {
        throw new NotCopiedException(
            step.from(), "skipped: not a regular file, directory or symbolic link");
      } else if (options.followLinks && entry.stat().isSymlink()) {
        throw new NotCopiedException(
            step.from(),
            "skipped: the link's target is missing, inaccessible or contains the link");
      } else if (downloads) {
        LocalSource.path(step.to());
      }
    }

    @Override
    public ModeLimit limit(CopyStep step) throws IOException {
      ModeLimit limit = limits.of(step.toLimit());
      if (!targetIncomplete || step.old() != null || !step.stat().isDirectory()) {
        return limit;
      }
      // The directory may exist although it was not listed.
      try {
        int old = target.find(step.to(), false).map(FileStat::mode).orElse(0777);
        return new ModeLimit(
            limit.allowed() & (old | ~077), limit.sameGroup(), limit.newIsPrivate());
      } catch (IOException e) {
        if (!EntryFailures.affectsOnePath(e)) {
          throw e;
        }
        return limit; // Creating it reports the error.
      }
    }

    @Override
    public boolean copiesModes() {
      return options.fileMode.isEmpty()
          && (options.preserve || downloads || source instanceof LocalSource);
    }

    /** The source may have a name that this locale cannot express. */
    @Override
    public boolean mayRemove(CopyStep removal) throws IOException {
      return downloads
          || context.failures().attempt(removal.to(), () -> LocalSource.path(removal.from()));
    }

    private boolean admitsLocally(CopyStep step) throws IOException {
      String path = step.entry().path();
      boolean directory = step.stat().isDirectory();
      if (!directory && (step.isTop() || step.old() != null)) {
        for (String earlier : downloaded.getOrDefault(root.to(), Set.of())) {
          String other = ClusterPaths.join(earlier, path);
          if (!earlier.equals(root.from()) && source.find(other, false).isPresent()) {
            collisions.drop(path, other);
            return false;
          }
        }
      }
      if (!step.isTop()) {
        NameCollisions.Origin ifNew =
            directory ? NameCollisions.Origin.NEW_DIRECTORY : NameCollisions.Origin.NEW_FILE;
        if (options.delete && step.inode() == 0) {
          ifNew = NameCollisions.Origin.INSIDE_NEW;
        }
        collisions.add(path, step.old() == null ? ifNew : NameCollisions.Origin.KEPT);
      }
      return true;
    }

    @Override
    public void removes(CopyEntry entry, boolean whole) throws IOException {
      if (downloads) {
        collisions.add(
            entry.path(),
            whole ? NameCollisions.Origin.TO_DELETE : NameCollisions.Origin.PARTLY_DELETED);
      }
    }

    @Override
    public boolean isLocal() {
      return downloads;
    }

    @Override
    public boolean keepsPartial(CopyStep removal) {
      return !downloads && leftovers.keeps(removal);
    }

    @Override
    public void copiesLink(CopyEntry link) {
      if (link.pointsOutside() && outsideLinks++ == 0) {
        firstOutsideLink = link.path() + " -> " + link.linkTarget();
      }
    }

    void finish() {
      if (downloads) {
        downloaded.computeIfAbsent(root.to(), _ -> new LinkedHashSet<>()).add(root.from());
      }
      if (outsideLinks > 0) {
        String links =
            outsideLinks == 1 ? "1 symbolic link points" : outsideLinks + " symbolic links point";
        context
            .listener()
            .notice(
                "warning: %s out of %s (%s%s); use -L to copy the files instead of the links"
                    .formatted(
                        links, root.from(), firstOutsideLink, outsideLinks == 1 ? "" : ", ..."));
      }
    }
  }
}
