package io.sandstore.namespace.internal.table;

import com.google.protobuf.ByteString;
import java.util.Comparator;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** The extended attributes on the heap, stored as {@link XattrRow}s. Not thread-safe. */
public final class XattrTable implements HeapTable<Keys.Xattr, ByteString> {

  /** Each row is its own key, which saves an object. */
  private final FrozenMap<XattrRow, XattrRow> rows = new FrozenMap<>((_, row) -> row.weight());

  private final Watchers<Keys.Xattr, ByteString> watchers = new Watchers<>();
  private Observer<ByteString> observer = (_, _) -> {};

  @Override
  public @Nullable ByteString get(Keys.Xattr key) {
    XattrRow row = rows.get(XattrRow.at(key));
    return row == null ? null : row.value();
  }

  @Override
  public void put(Keys.Xattr key, ByteString value) {
    ByteString old = take(key); // The map would keep the old row as the key.
    XattrRow row = XattrRow.of(key, value);
    rows.put(row, row);
    watchers.changed(key, old, value);
    observer.changed(old, value);
  }

  @Override
  public @Nullable ByteString remove(Keys.Xattr key) {
    ByteString old = take(key);
    watchers.changed(key, old, null);
    observer.changed(old, null);
    return old;
  }

  private @Nullable ByteString take(Keys.Xattr key) {
    XattrRow row = rows.remove(XattrRow.at(key));
    return row == null ? null : row.value();
  }

  @Override
  public long size() {
    return rows.size();
  }

  @Override
  public Map<Keys.Xattr, ByteString> range(Keys.Xattr from, Keys.Xattr to) {
    return view(rows.range(XattrRow.at(from), XattrRow.at(to)));
  }

  @Override
  public Map<Keys.Xattr, ByteString> all() {
    return view(rows.all());
  }

  @Override
  public Map<Keys.Xattr, ByteString> from(Keys.Xattr key) {
    return view(rows.from(XattrRow.at(key)));
  }

  @Override
  public Comparator<? super Keys.Xattr> order() {
    return Comparator.naturalOrder();
  }

  @Override
  public Watchers<Keys.Xattr, ByteString> watchers() {
    return watchers;
  }

  private static Map<Keys.Xattr, ByteString> view(Map<XattrRow, XattrRow> range) {
    return new RangeView<>(
        () -> {
          Iterator<XattrRow> rest = range.values().iterator();
          return new Iterator<>() {
            @Override
            public boolean hasNext() {
              return rest.hasNext();
            }

            @Override
            public Map.Entry<Keys.Xattr, ByteString> next() {
              return entry(rest.next());
            }
          };
        });
  }

  private static Map.Entry<Keys.Xattr, ByteString> entry(XattrRow row) {
    return Map.entry(row.key(), row.value());
  }

  @Override
  public Map.@Nullable Entry<Keys.Xattr, ByteString> first(Keys.Xattr from, Keys.Xattr to) {
    var found = rows.first(XattrRow.at(from), XattrRow.at(to));
    return found == null ? null : entry(found.getValue());
  }

  @Override
  public Map.@Nullable Entry<Keys.Xattr, ByteString> last(Keys.Xattr from, Keys.Xattr to) {
    var found = rows.last(XattrRow.at(from), XattrRow.at(to));
    return found == null ? null : entry(found.getValue());
  }

  @Override
  public Keys.Xattr sharedKey(Keys.Xattr key) {
    return key;
  }

  @Override
  public Table<Keys.Xattr, ByteString> ordered(Comparator<? super Keys.Xattr> order) {
    throw new UnsupportedOperationException("extended attributes have only one order");
  }

  @Override
  public void observe(Observer<ByteString> newObserver) {
    observer = newObserver;
  }

  @Override
  public void clear() {
    rows.clear();
  }

  @Override
  public long bytes() {
    return rows.bytes();
  }

  @Override
  public long weight(Keys.Xattr key, ByteString value) {
    return XattrRow.of(key, value).weight();
  }

  @Override
  public long liveBytes() {
    return rows.liveBytes();
  }

  @Override
  public void freeze() {
    rows.freeze();
  }

  @Override
  public List<Map.Entry<Keys.Xattr, ByteString>> nextSlice(int atMost) {
    return rows.nextSlice(atMost).stream().map(row -> entry(row.getValue())).toList();
  }

  @Override
  public void thaw() {
    rows.thaw();
  }
}
