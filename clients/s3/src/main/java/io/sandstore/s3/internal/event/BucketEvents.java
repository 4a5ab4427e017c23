package io.sandstore.s3.internal.event;

import io.sandstore.client.ChangeFeed;
import io.sandstore.client.FileChange.Kind;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.ScopedChange;
import io.sandstore.client.ScopedChange.Scope;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.protocol.S3Exception;
import io.sandstore.s3.internal.store.Attributes;
import io.sandstore.s3.internal.store.Errnos;
import io.sandstore.s3.internal.store.KeyNames;
import io.sandstore.s3.internal.store.KeyStream;
import io.sandstore.s3.internal.store.Listing;
import io.sandstore.s3.internal.store.ObjectStore;
import io.sandstore.s3.internal.store.StoredObject;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.wire.Errno;
import io.sandstore.wire.FileType;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Gatherers;

/**
 * Translates the change feed of a bucket into the events of one listener, with that listener's
 * permissions. An event may repeat. If one cannot be reported, {@link #poll} fails. Not
 * thread-safe.
 */
public final class BucketEvents {

  private static final Duration WAIT = Duration.ofSeconds(1);
  private static final int LOOKUPS_MAX = 16;
  private static final int PAGE_KEYS = 1000;
  private static final Errnos UNDESCRIBED = Errnos.of(S3Error.KEY_TOO_LONG).or(Errno.EACCES);

  /** Receives events in order. */
  interface Sink {
    void accept(Event event) throws IOException;
  }

  /** A key, and the position of a command that has changed it. */
  private record Step(String position, String key) {}

  private final ObjectStore store;
  private final String bucket;
  private final long directory;
  private final EventFilter filter;
  private final ChangeFeed feed;
  private final WrittenFiles written = new WrittenFiles();

  /** Starts at the present. The caller must be allowed to list the bucket. */
  public BucketEvents(ObjectStore store, String bucket, EventFilter filter) throws IOException {
    SandstoreClient client = store.client();
    this.store = store;
    this.bucket = bucket;
    this.filter = filter;
    this.directory = store.requireBucket(bucket).inode();
    client.access(store.path(bucket), SandstoreClient.READ | SandstoreClient.EXECUTE);
    this.feed = client.watch(store.path(bucket), true);
  }

  /** Waits up to a second for changes, and passes on the events that are due. */
  void poll(Sink sink) throws IOException {
    List<ScopedChange> changes =
        simplify(feed.nextComplete(WAIT).stream().filter(this::isRelevant).toList());
    if (store.requireBucket(bucket).inode() != directory) {
      throw S3Error.NO_SUCH_BUCKET.with("bucket " + bucket + " was replaced");
    }
    Map<String, Optional<StoredObject>> objects =
        findAll(
            changes.stream()
                .filter(change -> change.kind() != Kind.CONTENT && change.scope() != Scope.TREE)
                .map(BucketEvents::key)
                .toList());
    Optional<String> lostTree = Optional.empty();
    for (ScopedChange change : changes) {
      String key = key(change);
      Optional<StoredObject> now = objects.getOrDefault(key, Optional.empty());
      if (change.kind() == Kind.CONTENT) {
        written.touch(key, change.position(), System.nanoTime());
      } else if (change.scope() == Scope.TREE && change.kind() == Kind.ADDED) {
        addTree(key, change.position(), sink);
      } else if (change.scope() == Scope.TREE) {
        lostTree = Optional.of(key);
      } else if (change.kind() == Kind.ADDED || change.scope() == Scope.MARKER_SET) {
        add(change, now, sink);
      } else {
        remove(change, now, sink);
      }
    }
    Map<String, String> due = written.takeDue(System.nanoTime());
    Map<String, Optional<StoredObject>> finished = findAll(List.copyOf(due.keySet()));
    for (Map.Entry<String, String> file : due.entrySet()) {
      Optional<StoredObject> now = finished.getOrDefault(file.getKey(), Optional.empty());
      sink.accept(new Event(Event.CREATED, file.getKey(), file.getValue(), now));
    }
    if (lostTree.isPresent()) {
      throw treeRemoved(lostTree.get());
    }
  }

  /**
   * Drops the removal of a file that is replaced, both halves of a move between the two names of a
   * key, and the creation of a directory for its marker.
   */
  private static List<ScopedChange> simplify(List<ScopedChange> changes) {
    Set<Step> added = new HashSet<>();
    Map<Step, Long> removed = new HashMap<>();
    Set<Long> marked = new HashSet<>();
    for (ScopedChange change : changes) {
      if (change.scope() == Scope.MARKER_SET) {
        marked.add(change.inode());
      } else if (change.type() == FileType.REGULAR && change.kind() == Kind.ADDED) {
        added.add(step(change));
      } else if (change.type() == FileType.REGULAR && change.kind() == Kind.REMOVED) {
        removed.put(step(change), change.inode());
      }
    }
    return changes.stream()
        .filter(
            change ->
                switch (change.kind()) {
                  case ADDED ->
                      removed.getOrDefault(step(change), 0L) != change.inode()
                          && (change.scope() == Scope.TREE || !marked.contains(change.inode()));
                  case REMOVED -> change.scope() == Scope.TREE || !added.contains(step(change));
                  case CONTENT, ATTRIBUTES -> true;
                })
        .toList();
  }

  private static Step step(ScopedChange change) {
    return new Step(change.position(), key(change));
  }

  private static S3Exception treeRemoved(String prefix) {
    return S3Error.CONFLICT.with(
        "directory " + prefix + " was moved or deleted in one step, so its keys are unknown");
  }

  private static String key(ScopedChange change) {
    return KeyNames.keyOf(
        List.of(change.path().split("/", -1)), change.type() == FileType.DIRECTORY);
  }

  /** A change without a path is a write to a hard link, which can be anywhere in the cluster. */
  private boolean isRelevant(ScopedChange change) {
    if (change.path().isEmpty()
        || (change.kind() == Kind.ATTRIBUTES && change.scope() == Scope.ENTRY)) {
      return false;
    }
    String key = key(change);
    if (change.scope() == Scope.TREE) {
      return (change.kind() == Kind.ADDED ? filter.creations() : filter.removals())
          && filter.overlaps(key);
    }
    if (change.kind() == Kind.CONTENT && !filter.creations()) {
      return false;
    }
    boolean isObject =
        switch (change.type()) {
          case REGULAR, SYMLINK -> true;
          case DIRECTORY -> change.scope() != Scope.IMPLICIT && key.endsWith("/");
          default -> false;
        };
    return isObject && filter.matches(key);
  }

  private void add(ScopedChange change, Optional<StoredObject> now, Sink sink) throws IOException {
    String key = key(change);
    boolean regular = change.type() == FileType.REGULAR;
    if (!filter.creations() || (!regular && now.isEmpty() && change.kind() == Kind.ADDED)) {
      return;
    }
    Optional<StoredObject> added = now.filter(found -> !regular || isSame(found, change));
    if (regular && added.filter(found -> found.attributes().storedEtag().isEmpty()).isPresent()) {
      written.touch(key, change.position(), System.nanoTime());
    } else {
      written.remove(key);
      sink.accept(new Event(Event.CREATED, key, change.position(), added));
    }
  }

  private void remove(ScopedChange change, Optional<StoredObject> now, Sink sink)
      throws IOException {
    if (now.filter(found -> isSame(found, change)).isPresent()) {
      return; // It is back, or it is an empty directory that remains a key without its marker.
    }
    String name = ClusterPaths.name(change.path());
    if (KeyNames.isMarked(name)
        && now.filter(found -> !found.path().endsWith("/" + name)).isPresent()) {
      return; // An older version has gone, which the key's other name was hiding.
    }
    String key = key(change);
    Optional<String> unreported = written.remove(key);
    if (unreported.isPresent()) {
      sink.accept(new Event(Event.CREATED, key, unreported.get(), Optional.empty()));
    }
    if (filter.removals()) {
      sink.accept(new Event(Event.REMOVED, key, change.position(), Optional.empty()));
    }
    if (filter.creations() && now.isPresent()) { // The last event of a key must match its state.
      written.touch(key, change.position(), System.nanoTime());
    }
  }

  private static boolean isSame(StoredObject object, ScopedChange change) {
    return object.file().inode() == change.inode();
  }

  private void addTree(String top, String position, Sink sink) throws IOException {
    String prefix = top.startsWith(filter.prefix()) ? top : filter.prefix();
    Listing.Query query = new Listing.Query(prefix, "", "", PAGE_KEYS);
    Optional<String> next = Optional.of("");
    while (next.isPresent()) {
      Listing.Query rest = query.from(next.get());
      Optional<Listing> page =
          Errnos.of(Errno.EACCES)
              .get(() -> Listing.ofReadable(store, bucket, rest, Attributes.xattrNames()));
      for (KeyStream.Found found : page.map(Listing::objects).orElse(List.of())) {
        if (filter.matches(found.from())) {
          StoredObject object = StoredObject.of(found.path(), found.file());
          sink.accept(new Event(Event.CREATED, found.from(), position, Optional.of(object)));
        }
      }
      next = page.flatMap(Listing::next);
    }
  }

  /** Looks keys up concurrently, to keep pace with concurrent writers. */
  private Map<String, Optional<StoredObject>> findAll(List<String> keys) throws IOException {
    Map<String, Optional<StoredObject>> found = new HashMap<>();
    try {
      keys.stream()
          .distinct()
          .gather(Gatherers.mapConcurrent(LOOKUPS_MAX, key -> Map.entry(key, find(key))))
          .forEach(entry -> found.put(entry.getKey(), entry.getValue()));
    } catch (UncheckedIOException e) {
      throw e.getCause();
    }
    return found;
  }

  private Optional<StoredObject> find(String key) {
    try {
      return UNDESCRIBED.get(() -> store.find(bucket, key)).flatMap(object -> object);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
