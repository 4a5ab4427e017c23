package io.sandstore.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;

/** The regular files in one version of an uncompressed tar file. Immutable. */
public final class ShardIndex {

  /** A member and the position of its data. Its name has no leading {@code ./}. */
  public record Member(String name, long offset, long size) {}

  /** The heap that a member takes, without the characters of its name. */
  private static final long MEMBER_BYTES = 72;

  private final List<Member> members;
  private final long heapBytes;

  /**
   * @param members sorted by name, without duplicates
   */
  ShardIndex(Collection<Member> members) {
    this.members = List.copyOf(members);
    this.heapBytes = 4 * MEMBER_BYTES + members.stream().mapToLong(ShardIndex::heapBytes).sum();
  }

  /**
   * Returns the index of a tar file. The client scans each version once and caches the result.
   *
   * @throws PosixException EINVAL if the file is compressed, corrupt or has too many members
   */
  public static ShardIndex of(SandstoreClient client, String path) throws IOException {
    try (PinnedFile shard = PinnedFile.open(client, path)) {
      return of(client, shard);
    }
  }

  /**
   * Returns the index of a tar file outside the cluster, from the same cache.
   *
   * @param version identifies the file and its contents, such as a URL with an ETag
   */
  public static ShardIndex of(
      SandstoreClient client, String version, TarReader.Source shard, long size)
      throws IOException {
    return client.shardIndexes.get(version, () -> ShardScanner.scan(shard, size));
  }

  static ShardIndex of(SandstoreClient client, PinnedFile shard) throws IOException {
    return client.shardIndexes.get(
        shard.version(), () -> ShardScanner.scan(shard::read, shard.version().size()));
  }

  /** Returns the members sorted by name. Of several with one name, the last one counts. */
  public List<Member> members() {
    return members;
  }

  /**
   * Returns the exact range of the shard that an item stands for.
   *
   * @throws PosixException ENOENT for a missing member, or ERANGE for a range beyond its end
   */
  public BatchItem locate(BatchItem item) throws PosixException {
    int index =
        Collections.binarySearch(
            members,
            new Member(normalize(item.member()), 0, 0),
            Comparator.comparing(Member::name));
    if (index < 0) {
      throw new PosixException(Errno.ENOENT, "no such member: " + item.member());
    }
    return item.within(members.get(index).offset, members.get(index).size);
  }

  static String normalize(String name) {
    return name.startsWith("./") ? name.substring(2) : name;
  }

  long heapBytes() {
    return heapBytes;
  }

  static long heapBytes(Member member) {
    return MEMBER_BYTES + member.name.getBytes(UTF_8).length;
  }
}
