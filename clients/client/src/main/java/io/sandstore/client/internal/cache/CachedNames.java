package io.sandstore.client.internal.cache;

import io.sandstore.client.DirectoryPage;
import io.sandstore.client.internal.transport.FromWire;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Attributes;
import io.sandstore.wire.DirectoryEntry;
import io.sandstore.wire.FileType;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The cached entries of one directory. In the range that was listed, a name that is not here does
 * not exist. Not thread-safe.
 */
public final class CachedNames {

  /** A name that resolves although listings omit it. */
  public static final String SNAPSHOTS = ".snapshots";

  /** The inode is 0 for a name that does not exist, and negative for one that was invalidated. */
  public record Target(long inode, FileType type) {}

  public static final Target MISSING = new Target(0, FileType.FILE_TYPE_UNKNOWN);
  private static final Target UNKNOWN = new Target(-1, FileType.FILE_TYPE_UNKNOWN);

  private final NavigableMap<String, Target> names = new TreeMap<>(CachedNames::compareAsUtf8);

  /** The last listed name; empty before the first page, null after the last. */
  private @Nullable String listedThrough = "";

  /** The result of a lookup of {@link #SNAPSHOTS} that has found it, or null. */
  private @Nullable Target snapshots;

  /** The cluster's order. It differs from that of strings only at surrogates. */
  private static int compareAsUtf8(String a, String b) {
    for (int i = 0; i < Math.min(a.length(), b.length()); i++) {
      if (a.charAt(i) != b.charAt(i)) {
        return Integer.compare(a.codePointAt(i), b.codePointAt(i));
      }
    }
    return a.length() - b.length();
  }

  /** Returns the names of an empty directory. */
  public static CachedNames empty() {
    CachedNames none = new CachedNames();
    none.setEmpty();
    return none;
  }

  /** Returns a copy with changes applied, which is valid only for one page. */
  public CachedNames with(Map<String, Target> changes, String after, int limit) {
    CachedNames copy = new CachedNames();
    copy.listedThrough = listedThrough;
    Iterator<Map.Entry<String, Target>> rest = names.tailMap(after, false).entrySet().iterator();
    while (rest.hasNext() && copy.size() <= limit + changes.size()) {
      Map.Entry<String, Target> entry = rest.next();
      copy.names.put(entry.getKey(), entry.getValue());
    }
    changes.forEach(copy::put);
    return copy;
  }

  Iterator<Target> after(String name) {
    return names.tailMap(name, false).values().iterator();
  }

  Iterator<Target> before(String name) {
    return names.headMap(name, false).values().iterator();
  }

  int size() {
    return names.size();
  }

  /** Returns the name after which the listing continues, or empty if it is complete. */
  Optional<String> unlisted() {
    return Optional.ofNullable(listedThrough);
  }

  private boolean isListed(String name) {
    return listedThrough == null || compareAsUtf8(name, listedThrough) <= 0;
  }

  @Nullable Target find(String name) {
    Target target = snapshots != null && name.equals(SNAPSHOTS) ? snapshots : names.get(name);
    if (target == null) {
      return isListed(name) && !name.equals(SNAPSHOTS) ? MISSING : null;
    }
    return target.inode < 0 ? null : target;
  }

  boolean hasOnly(Set<String> allowed) {
    return listedThrough == null
        && names.entrySet().stream()
            .allMatch(entry -> entry.getValue().inode == 0 || allowed.contains(entry.getKey()));
  }

  void put(String name, Target target) {
    if (target.inode == 0 && isListed(name)) {
      names.remove(name);
    } else if (name.equals(SNAPSHOTS)) {
      invalidate(name); // Only a listing shows whether it is hidden.
      snapshots = target.inode == 0 ? null : target;
    } else {
      names.put(name, target);
    }
  }

  /** An empty name invalidates all. */
  void invalidate(String name) {
    snapshots = name.isEmpty() || name.equals(SNAPSHOTS) ? null : snapshots;
    if (name.isEmpty()) {
      names.clear();
      listedThrough = "";
    } else if (isListed(name)) {
      names.put(name, UNKNOWN);
    } else {
      names.remove(name);
    }
  }

  void setEmpty() {
    names.clear();
    listedThrough = null;
  }

  void putPage(String after, Answer page) {
    String last = page.getMore() ? page.getEntriesList().getLast().getName() : null;
    boolean provesAbsence = isListed(after);
    (last == null ? names.tailMap(after, false) : names.subMap(after, false, last, true))
        .values()
        .removeIf(target -> provesAbsence || target.inode != 0);
    for (DirectoryEntry entry : page.getEntriesList()) {
      Attributes attributes = entry.getAttributes();
      names.put(entry.getName(), new Target(attributes.getInode(), attributes.getType()));
    }
    if (isListed(after) && (last == null || !isListed(last))) {
      listedThrough = last;
    }
  }

  /** Returns a page whose entries have only inode and type, or empty if a part is not cached. */
  public Optional<DirectoryPage> page(String after, int limit) {
    return page(
        after, limit, to -> Attributes.newBuilder().setInode(to.inode).setType(to.type).build());
  }

  Optional<DirectoryPage> page(
      String after, int limit, Function<Target, @Nullable Attributes> attributes) {
    List<DirectoryPage.Entry> entries = new ArrayList<>();
    for (Map.Entry<String, Target> entry : names.tailMap(after, false).entrySet()) {
      Target target = entry.getValue();
      if (entries.size() == limit) {
        return Optional.of(new DirectoryPage(entries, true));
      }
      Attributes known = attributes.apply(target);
      if (known == null || target.inode < 0 || !isListed(entry.getKey())) {
        return Optional.empty();
      }
      entries.add(new DirectoryPage.Entry(entry.getKey(), FromWire.stat(known)));
    }
    boolean complete = listedThrough == null;
    return complete || entries.size() == limit
        ? Optional.of(new DirectoryPage(entries, !complete))
        : Optional.empty();
  }
}
