package io.sandstore.chaos.mixed;

import com.google.protobuf.ByteString;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.UnaryOperator;

/**
 * A file or directory of the reference model. Immutable.
 *
 * @param inode shared by hard links; negative until the first audit
 * @param attributes everything else that the inode carries, including quotas and grants
 */
record Entry(long inode, boolean directory, ByteString contents, Map<String, String> attributes) {

  static final String MODE = "mode";
  static final String UID = "uid";
  static final String GID = "gid";

  /** Milliseconds; present only while a file has a modification time that the test has set. */
  static final String MTIME = "mtime";

  static final String NOTE = "user.note";
  static final String CACHE = "user.sandstore.cache";
  static final String QUOTA = "quota";

  /** The attributes that only an admin sets, and that copies do not have. */
  static final List<String> CONTROLS = List.of(QUOTA, grant(Actor.ANN), grant(Actor.BOB));

  /** The value of an absent attribute. */
  static final String NONE = "none";

  /** A value that the model does not predict. The next audit adopts the actual one. */
  static final String ANY = "any";

  static String grant(Actor user) {
    return "grant." + user.account;
  }

  String get(String name) {
    return attributes.getOrDefault(name, NONE);
  }

  int mode() {
    return Integer.parseInt(get(MODE), 8);
  }

  boolean has(String name) {
    return attributes.containsKey(name);
  }

  Entry with(String name, Object value) {
    return with(List.of(name), _ -> value.toString());
  }

  Entry with(List<String> names, UnaryOperator<String> values) {
    Map<String, String> changed = new TreeMap<>(attributes);
    names.forEach(name -> changed.put(name, values.apply(name)));
    changed.values().removeIf(NONE::equals);
    return new Entry(inode, directory, contents, changed);
  }

  Entry withAny(String... names) {
    return with(List.of(names), _ -> ANY);
  }

  Entry withInode(long number) {
    return new Entry(number, directory, contents, attributes);
  }

  Entry written(ByteString bytes) {
    return new Entry(inode, directory, bytes, attributes).with(MTIME, NONE);
  }

  /** Describes how an actual entry departs from this one. */
  List<String> differences(Entry actual) {
    List<String> found = new ArrayList<>();
    if (directory != actual.directory) {
      found.add("has the wrong type");
    }
    if (!contents.equals(actual.contents)) {
      found.add(mismatch(contents, actual.contents));
    }
    Set<String> names = new TreeSet<>(attributes.keySet());
    names.addAll(actual.attributes.keySet());
    for (String name : names) {
      if (!get(name).equals(ANY) && !get(name).equals(actual.get(name))) {
        found.add("has %s %s, expected %s".formatted(name, actual.get(name), get(name)));
      }
    }
    return found;
  }

  static String mismatch(ByteString expected, ByteString actual) {
    return "has %d bytes, expected %d; they differ from offset %d"
        .formatted(
            actual.size(),
            expected.size(),
            Arrays.mismatch(expected.toByteArray(), actual.toByteArray()));
  }
}
