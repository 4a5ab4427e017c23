package io.sandstore.trees.model;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The versions and tags of a repository. They are one file, so that one write publishes a version
 * with its tags. Not thread-safe.
 */
public final class VersionIndex {

  /** The tag that clients load if they name none. */
  public static final String MAIN = "main";

  public static final Pattern ID = Pattern.compile("[0-9a-f]{40}");

  /** The cluster's limit of snapshots for one directory. */
  static final int VERSIONS_MAX = 1000;

  static final int TAGS_MAX = 2000;
  static final int BYTES_MAX = 2 << 20;

  private static final int ABBREVIATION_MIN = 7;
  private static final String HEADER = "sandstore versions 1";
  private static final String END = "end";
  private static final Pattern TAG = Pattern.compile("(?!" + ID + "$)\\w[\\w.+-]{0,99}");
  private static final Pattern MESSAGE = Pattern.compile("[^\\p{Cc}\\p{Zl}\\p{Zp}]{0,200}");
  private static final Pattern VERSION_LINE =
      Pattern.compile(
          "version (%s) (\\d{1,14}) (\\d{1,9}) (\\d{1,18}) (%s)".formatted(ID, MESSAGE));
  private static final Pattern TAG_LINE = Pattern.compile("tag (%s) (%s)".formatted(ID, TAG));
  private static final Pattern UNLISTED_LINE = Pattern.compile("unlisted (%s)".formatted(ID));

  /**
   * @param id names the version's snapshot; clients take it for a commit hash
   */
  public record Version(String id, Instant created, int files, long bytes, String message) {}

  private final SequencedMap<String, Version> versions = new LinkedHashMap<>();
  private final Map<String, String> tags = new TreeMap<>();

  /** Snapshots that may exist without being a version: one that is being published or deleted. */
  final Set<String> unlisted = new TreeSet<>();

  /**
   * Reads what {@link #bytes} writes.
   *
   * @throws PosixException EINVAL for anything else, including another version of the format
   */
  static VersionIndex parse(String path, byte[] bytes) throws PosixException {
    List<String> lines = new String(bytes, UTF_8).lines().toList();
    if (lines.isEmpty() || !lines.getFirst().equals(HEADER) || !lines.getLast().equals(END)) {
      throw new PosixException(Errno.EINVAL, path + " is damaged, or of a later release");
    }
    VersionIndex index = new VersionIndex();
    for (int i = 1; i < lines.size() - 1; i++) {
      if (!index.read(lines.get(i))) {
        throw new PosixException(Errno.EINVAL, path + " is damaged in line " + (i + 1));
      }
    }
    return index;
  }

  private boolean read(String text) {
    Matcher line = VERSION_LINE.matcher(text);
    if (line.matches()) {
      Instant created = Instant.ofEpochMilli(Long.parseLong(line.group(2)));
      int files = Integer.parseInt(line.group(3));
      add(new Version(line.group(1), created, files, Long.parseLong(line.group(4)), line.group(5)));
    } else if (line.usePattern(TAG_LINE).matches() && versions.containsKey(line.group(1))) {
      tags.put(line.group(2), line.group(1));
    } else if (line.usePattern(UNLISTED_LINE).matches() && !versions.containsKey(line.group(1))) {
      unlisted.add(line.group(1));
    } else {
      return false;
    }
    return true;
  }

  byte[] bytes() {
    List<String> lines = new ArrayList<>(List.of(HEADER));
    for (Version each : versions.values()) {
      String numbers = each.created.toEpochMilli() + " " + each.files + " " + each.bytes;
      lines.add("version " + each.id + " " + numbers + " " + each.message);
    }
    tags.forEach((tag, id) -> lines.add("tag " + id + " " + tag));
    unlisted.forEach(id -> lines.add("unlisted " + id));
    lines.add(END);
    return (String.join("\n", lines) + "\n").getBytes(UTF_8);
  }

  public static boolean isTag(String text) {
    return TAG.matcher(text).matches();
  }

  static void requireTag(String text) {
    if (!isTag(text)) {
      throw new IllegalArgumentException(
          "invalid tag '%s': expected up to 100 letters, digits and '_.+-' that are no version ID"
              .formatted(text));
    }
  }

  static void requireMessage(String text) {
    if (!MESSAGE.matcher(text).matches()) {
      throw new IllegalArgumentException("the message must be one line of up to 200 characters");
    }
  }

  /** Returns the versions, newest first. */
  public List<Version> versions() {
    return List.copyOf(versions.sequencedValues().reversed());
  }

  /** Returns the ID of each tag's version, in the order of the tags. */
  public Map<String, String> tags() {
    return new TreeMap<>(tags);
  }

  public List<String> tagsOf(Version version) {
    return tags.keySet().stream().filter(tag -> version.id.equals(tags.get(tag))).toList();
  }

  /** Looks up a tag, an ID, or the unique start of an ID with at least seven digits. */
  public Optional<Version> find(String revision) {
    Version exact = versions.get(tags.getOrDefault(revision, revision));
    if (exact != null || revision.length() < ABBREVIATION_MIN) {
      return Optional.ofNullable(exact);
    }
    List<Version> similar = versions().stream().filter(v -> v.id.startsWith(revision)).toList();
    return similar.size() == 1 ? Optional.of(similar.getFirst()) : Optional.empty();
  }

  /** Records a snapshot before it is created, unless it is that of a version. */
  void announce(String id) {
    if (!versions.containsKey(id)) {
      unlisted.add(id);
    }
  }

  /** Keeps the date and message of a version that exists. */
  void add(Version version) {
    versions.putIfAbsent(version.id, version);
    unlisted.remove(version.id);
  }

  /** Also removes the version's tags. */
  void remove(String id) {
    versions.remove(id);
    tags.values().removeIf(id::equals);
    unlisted.add(id);
  }

  void tag(String tag, Version version) throws PosixException {
    tags.put(tag, version.id);
    if (tags.size() > TAGS_MAX) {
      throw new PosixException(
          Errno.ENOSPC, "a repository has at most %,d tags: delete some".formatted(TAGS_MAX));
    }
  }

  void untag(String tag) {
    tags.remove(tag);
  }
}
