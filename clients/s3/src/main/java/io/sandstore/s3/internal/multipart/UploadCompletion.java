package io.sandstore.s3.internal.multipart;

import io.sandstore.client.OpenFlag;
import io.sandstore.client.Quotas;
import io.sandstore.client.SandFile;
import io.sandstore.client.StagedFiles;
import io.sandstore.rpc.PosixException;
import io.sandstore.s3.internal.multipart.UploadChecksums.Claims;
import io.sandstore.s3.internal.multipart.Uploads.Part;
import io.sandstore.s3.internal.multipart.Uploads.Upload;
import io.sandstore.s3.internal.multipart.Uploads.Wanted;
import io.sandstore.s3.internal.protocol.Body;
import io.sandstore.s3.internal.protocol.Checksums;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.protocol.S3Exception;
import io.sandstore.s3.internal.protocol.Sum;
import io.sandstore.s3.internal.store.Attributes;
import io.sandstore.s3.internal.store.Conditions;
import io.sandstore.s3.internal.store.ObjectStore;
import io.sandstore.s3.internal.store.PartSizes;
import io.sandstore.s3.internal.store.StoredObject;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/** Turns the parts of an upload into an object, which shares their blocks. */
record UploadCompletion(ObjectStore store, Uploads uploads) {

  private static final long PART_BYTES_MIN = 5 << 20;

  /** The entry of {@link Attributes#sums} with the ID of the upload that created an object. */
  private static final String UPLOAD = "x-upload";

  /**
   * Completes an upload. A retry with the same parts succeeds too, also while another gateway is
   * still working on the first request.
   *
   * @param wanted at least one part
   */
  StoredObject complete(
      String bucket,
      String key,
      String id,
      List<Wanted> wanted,
      Claims claims,
      Conditions conditions)
      throws IOException {
    StoredObject object;
    try {
      object = assemble(bucket, uploads.require(bucket, key, id), wanted, claims, conditions);
    } catch (S3Exception | PosixException e) {
      Optional<StoredObject> done = store.find(bucket, key);
      if (done.isEmpty() || !isResultOf(done.get().attributes(), id, wanted)) {
        if (e instanceof PosixException posix
            && (posix.errno() == Errno.ESTALE || posix.errno() == Errno.ENOENT)) {
          uploads.require(bucket, key, id);
        }
        throw e;
      }
      object = done.get();
      claims.verify(object.attributes().checksums(), object.file().size());
    }
    uploads.remove(bucket, id);
    return object;
  }

  /** Release 0.2.0 stored no ETag. */
  private static boolean isResultOf(Attributes object, String id, List<Wanted> wanted) {
    String etag = UploadChecksums.etag(wanted);
    return id.equals(object.sums().get(UPLOAD)) && object.storedEtag().orElse(etag).equals(etag);
  }

  private StoredObject assemble(
      String bucket, Upload upload, List<Wanted> wanted, Claims claims, Conditions conditions)
      throws IOException {
    List<Part> parts = chosen(bucket, upload.id(), wanted);
    List<Long> sizes = parts.stream().map(part -> part.file().size()).toList();
    long size = sizes.stream().mapToLong(Long::longValue).sum();
    if (size > Body.BYTES_MAX) {
      throw S3Error.ENTITY_TOO_LARGE.with("the object exceeds the limit of 5 TiB");
    }
    Map<String, String> sums = UploadChecksums.of(upload).combine(parts, claims);
    claims.verify(Checksums.of(sums), size);
    sums.put(UPLOAD, upload.id());
    sums.put(PartSizes.ATTRIBUTE, PartSizes.text(sizes));
    Attributes attributes =
        new Attributes(upload.attributes().headers(), sums, upload.attributes().tags())
            .withEtag(UploadChecksums.etag(wanted));
    try (SandFile target = uploads.unnamed(bucket, upload.id())) {
      if (join(uploads.directory(bucket, upload.id()), parts, target) != size) {
        throw S3Error.INVALID_PART.with("a part was replaced while the upload was being completed");
      }
      // Once the upload is completed or aborted, the key may have a newer object. The cluster
      // checks this atomically.
      uploads.require(bucket, upload.key(), upload.id());
      Conditions fenced = conditions.whileLinked(upload.stat().inode());
      return store.put(
          bucket,
          upload.key(),
          target,
          attributes,
          fenced,
          parts.stream().map(Part::file).toList());
    }
  }

  private List<Part> chosen(String bucket, String id, List<Wanted> wanted) throws IOException {
    Map<Integer, Part> uploaded = new HashMap<>();
    for (List<Part> page = uploads.parts(bucket, id, 0);
        !page.isEmpty();
        page = uploads.parts(bucket, id, page.getLast().number())) {
      page.forEach(part -> uploaded.put(part.number(), part));
    }
    List<Part> chosen = new ArrayList<>();
    int last = 0;
    for (Wanted want : wanted) {
      if (want.number() <= last) {
        throw S3Error.INVALID_PART_ORDER.with("parts must be in ascending order");
      }
      last = want.number();
      Part part = uploaded.get(want.number());
      if (part == null || !part.etag().equals(want.etag())) {
        throw S3Error.INVALID_PART.with(
            "part " + want.number() + " was not uploaded, or its ETag does not match");
      }
      for (Map.Entry<Sum, byte[]> sum : want.sums().entrySet()) {
        String claimed = Base64.getEncoder().encodeToString(sum.getValue());
        if (!claimed.equals(part.attributes().sums().get(sum.getKey().header()))) {
          throw S3Error.INVALID_PART.with(
              "part %d was not uploaded with this %s checksum"
                  .formatted(want.number(), sum.getKey()));
        }
      }
      chosen.add(part);
    }
    for (Part part : chosen.subList(0, chosen.size() - 1)) {
      if (part.file().size() < PART_BYTES_MIN) {
        throw S3Error.ENTITY_TOO_SMALL.with("every part except the last must be at least 5 MiB");
      }
    }
    return chosen;
  }

  /**
   * Concatenates the parts, and returns the number of bytes copied. They must survive until the
   * object has its name, so both count for that time, and usage may reach twice a quota.
   */
  private long join(String directory, List<Part> parts, SandFile target) throws IOException {
    try {
      return copy(parts, target, false);
    } catch (PosixException e) {
      if (e.errno() != Errno.EDQUOT || !arePaidFor(parts, target.statWhenOpened().uid())) {
        throw e;
      }
      requireCredit(directory, parts, target, e);
      return copy(parts, target, true);
    }
  }

  private long copy(List<Part> parts, SandFile target, boolean prepaid) throws IOException {
    long size = 0;
    for (Part part : parts) {
      long length = part.file().size();
      if (length > 0) {
        try (SandFile source =
            store.client().open(part.file().inode(), Set.of(OpenFlag.O_RDONLY))) {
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
  private static boolean arePaidFor(List<Part> parts, int uid) {
    return parts.stream()
        .map(Part::file)
        .allMatch(file -> file.links() == 1 && (uid == 0 || file.uid() == uid));
  }

  private void requireCredit(
      String directory, List<Part> parts, SandFile target, PosixException exceeded)
      throws IOException {
    long size = parts.stream().mapToLong(part -> part.file().size()).sum();
    long missing = size - target.stat().size();
    for (Quotas.Quota quota : new Quotas(store.client()).at(directory)) {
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
