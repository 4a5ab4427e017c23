package io.sandstore.client;

import static io.sandstore.client.internal.metadata.MetadataClient.location;

import io.sandstore.client.internal.metadata.MetadataClient;
import io.sandstore.wire.AdvanceQuotas;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Command;
import io.sandstore.wire.FileSystemStats;
import io.sandstore.wire.ListQuotas;
import io.sandstore.wire.Location;
import io.sandstore.wire.Lookup;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.Query;
import io.sandstore.wire.QuotaRecord;
import io.sandstore.wire.QuotaUsage;
import io.sandstore.wire.SetQuota;
import io.sandstore.wire.StatFs;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;

/**
 * Limits on the bytes and files below a directory or owned by a user. A change that would exceed
 * one fails with EDQUOT, also for root. Bytes are file sizes, whether or not blocks are shared.
 * Every directory and every name of a file counts as one file.
 *
 * <p>Only root sets and lists quotas (EPERM). Thread-safe.
 */
public final class Quotas {
  /** The value of a limit that is not set. */
  public static final long UNLIMITED = 0;

  /**
   * A quota and its usage.
   *
   * @param directory the inode of its directory, or 0 for a user's quota
   * @param path of that directory; the former one if it was renamed and cannot be found
   * @param uid of a user's quota
   */
  public record Quota(
      long directory, String path, int uid, long bytesMax, long filesMax, long bytes, long files) {
    public boolean isOfUser() {
      return directory == 0;
    }
  }

  private final MetadataClient metadata;

  public Quotas(SandstoreClient client) {
    this.metadata = client.metadata();
  }

  /**
   * Replaces the limits of a directory. They may be below its usage. A large tree is counted in
   * steps, and this returns when the limits are in force. If it is interrupted, the cluster
   * completes the steps.
   *
   * @throws PosixException EXDEV if one of its files also has a name outside it
   */
  public void setForDirectory(String directory, long bytesMax, long filesMax) throws IOException {
    setForDirectory(location(directory), bytesMax, filesMax);
  }

  /** Like {@link #setForDirectory(String, long, long)}. The quota is listed without a path. */
  public void setForDirectory(SandDirectory directory, long bytesMax, long filesMax)
      throws IOException {
    setForDirectory(location(directory.inode()), bytesMax, filesMax);
  }

  private void setForDirectory(Location directory, long bytesMax, long filesMax)
      throws IOException {
    SetQuota.Builder op = SetQuota.newBuilder().setDirectory(directory).setInSteps(true);
    boolean limited = bytesMax != UNLIMITED || filesMax != UNLIMITED;
    Outcome started;
    do {
      started = set(op, bytesMax, filesMax);
      AdvanceQuotas.Builder step =
          AdvanceQuotas.newBuilder()
              .setDirectory(started.getValue())
              .setLimited(limited && !started.getPostponed());
      boolean more = started.getValue() != 0;
      while (more) {
        more = metadata.mutate(Command.newBuilder().setAdvanceQuotas(step)).getValue() != 0;
      }
    } while (started.getPostponed());
  }

  /** Replaces the limits of a user. */
  public void setForUser(int uid, long bytesMax, long filesMax) throws IOException {
    set(SetQuota.newBuilder().setUid(uid), bytesMax, filesMax);
  }

  private Outcome set(SetQuota.Builder op, long bytesMax, long filesMax) throws IOException {
    return metadata.mutate(
        Command.newBuilder().setSetQuota(op.setBytesMax(bytesMax).setFilesMax(filesMax)));
  }

  /**
   * Returns the quotas of the directories at and above a path, nearest first, then the caller's.
   */
  public List<Quota> at(String path) throws IOException {
    return describe(query(StatFs.newBuilder().setLocation(location(path))));
  }

  /** Returns all quotas, those of directories first. */
  public List<Quota> list() throws IOException {
    List<Quota> all = new ArrayList<>();
    ListQuotas.Builder op = ListQuotas.newBuilder();
    while (true) {
      Answer page = metadata.query(Query.newBuilder().setListQuotas(op));
      all.addAll(describe(page));
      if (!page.getMore()) {
        return all;
      }
      op.setAfter(page.getQuotasList().getLast().getQuota().getId());
    }
  }

  /** Like {@link SandstoreClient#statfs}, but limited by the quotas {@link #at} a path. */
  public FileSystemStats statfs(String path) throws IOException {
    return limited(query(StatFs.newBuilder().setLocation(location(path))));
  }

  /** Like {@link #statfs(String)}, for an inode. */
  public FileSystemStats statfs(long inode) throws IOException {
    return limited(query(StatFs.newBuilder().setInode(inode)));
  }

  private Answer query(StatFs.Builder op) throws IOException {
    return metadata.query(Query.newBuilder().setStatFs(op));
  }

  /** The size is that of the nearest limit; the free space is the least that any limit leaves. */
  private static FileSystemStats limited(Answer answer) {
    FileSystemStats.Builder stats = answer.getStats().toBuilder();
    for (Quota quota : describe(answer).reversed()) {
      if (quota.bytesMax != UNLIMITED) {
        stats.setCapacityBytes(quota.bytesMax).setFileBytes(quota.bytes);
        stats.setAvailableBytes(
            Math.clamp(quota.bytesMax - quota.bytes, 0, stats.getAvailableBytes()));
        stats.setQuota(true);
        addLimit(stats, "quota_bytes", quota.bytes, quota.bytesMax);
      }
      if (quota.filesMax != UNLIMITED) {
        stats.setAvailableFiles(
            Math.clamp(quota.filesMax - quota.files, 0, stats.getAvailableFiles()));
        addLimit(stats, "quota_files", quota.files, quota.filesMax);
      }
      stats.setFiles(quota.files).setDirectories(0);
    }
    return stats.build();
  }

  private static void addLimit(
      FileSystemStats.Builder stats, String resource, long used, long max) {
    if (stats.getLimitsCount() > 0) { // Without the cluster's own limits, the list would mislead.
      stats
          .addLimitsBuilder()
          .setResource(resource)
          .setUsed(used)
          .setAvailable(Math.max(0, max - used));
    }
  }

  private static List<Quota> describe(Answer answer) {
    List<Quota> quotas = new ArrayList<>();
    for (QuotaUsage usage : answer.getQuotasList()) {
      QuotaRecord quota = usage.getQuota();
      int uid = quota.getDirectory() == 0 ? (int) quota.getId() : 0;
      quotas.add(
          new Quota(
              quota.getDirectory(),
              quota.getPath(),
              uid,
              quota.getBytesMax(),
              quota.getFilesMax(),
              usage.getBytes(),
              usage.getFiles()));
    }
    return quotas;
  }

  /** Like {@link #setForDirectory}, but a limit that is not given stays as it is. */
  public void changeForDirectory(String path, OptionalLong bytes, OptionalLong files)
      throws IOException {
    long inode =
        metadata.lookup(Lookup.newBuilder().setLocation(MetadataClient.location(path))).inode();
    Optional<Quota> now = at(path).stream().filter(quota -> quota.directory() == inode).findFirst();
    setForDirectory(
        path, limit(bytes, now.map(Quota::bytesMax)), limit(files, now.map(Quota::filesMax)));
  }

  /** Like {@link #setForUser}, but a limit that is not given stays as it is. */
  public void changeForUser(int uid, OptionalLong bytes, OptionalLong files) throws IOException {
    Optional<Quota> now =
        list().stream().filter(quota -> quota.isOfUser() && quota.uid() == uid).findFirst();
    setForUser(uid, limit(bytes, now.map(Quota::bytesMax)), limit(files, now.map(Quota::filesMax)));
  }

  private static long limit(OptionalLong given, Optional<Long> present) {
    return given.orElse(present.orElse(UNLIMITED));
  }
}
