package io.sandstore.s3;

import io.sandstore.client.OpenFlag;
import io.sandstore.client.Quotas;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.StagedFiles;
import io.sandstore.rpc.PosixException;
import io.sandstore.s3.Uploads.Part;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.EnumSet;
import java.util.List;

/**
 * Concatenates the parts of an upload. They must survive until the object has its name, so both
 * count for that time, and usage may reach twice a quota.
 */
final class PartJoiner {

  private final SandstoreClient client;
  private final String directory;
  private final List<Part> parts;

  /**
   * @param directory holds the parts
   */
  PartJoiner(SandstoreClient client, String directory, List<Part> parts) {
    this.client = client;
    this.directory = directory;
    this.parts = parts;
  }

  /** Fills an unnamed file of the same directory, and returns the number of bytes copied. */
  long copyTo(SandFile target) throws IOException {
    try {
      return copyTo(target, false);
    } catch (PosixException e) {
      if (e.errno() != Errno.EDQUOT || !arePaidFor(target.statWhenOpened().uid())) {
        throw e;
      }
      requireCredit(target, e);
      return copyTo(target, true);
    }
  }

  private long copyTo(SandFile target, boolean prepaid) throws IOException {
    long size = 0;
    for (Part part : parts) {
      long length = part.file().size();
      if (length > 0) {
        try (SandFile source = client.open(part.file().inode(), EnumSet.of(OpenFlag.O_RDONLY))) {
          size +=
              prepaid
                  ? StagedFiles.copyPrepaid(source, target, size, length)
                  : target.copyFrom(source, 0, size, length);
        }
      }
    }
    return size;
  }

  /**
   * Returns true if deleting the parts frees as much as the object takes. Users can link files
   * here.
   */
  private boolean arePaidFor(int uid) {
    return parts.stream()
        .map(Part::file)
        .allMatch(file -> file.links() == 1 && (uid == 0 || file.uid() == uid));
  }

  private void requireCredit(SandFile target, PosixException exceeded) throws IOException {
    long size = parts.stream().mapToLong(part -> part.file().size()).sum();
    long missing = size - target.stat().size();
    for (Quotas.Quota quota : new Quotas(client).at(directory)) {
      if (quota.bytesMax() == Quotas.UNLIMITED) {
        continue;
      }
      if (size > quota.bytesMax()) {
        throw exceeded;
      }
      if (quota.bytes() + missing > 2 * quota.bytesMax()) {
        throw S3Error.SLOW_DOWN.with(
            "the quota is exceeded, perhaps by an earlier attempt to complete this upload: retry later");
      }
    }
  }
}
