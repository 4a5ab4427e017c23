package io.sandstore.s3;

import io.sandstore.client.SandFile;
import io.sandstore.rpc.PosixException;
import io.sandstore.s3.UploadChecksums.Claims;
import io.sandstore.s3.Uploads.Part;
import io.sandstore.s3.Uploads.Upload;
import io.sandstore.s3.Uploads.Wanted;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Turns the parts of an upload into an object, which shares their blocks. */
final class UploadCompletion {

  private static final long PART_BYTES_MIN = 5 << 20;

  /** The entry of {@link Attributes#sums} with the ID of the upload that created an object. */
  private static final String UPLOAD = "x-upload";

  private final ObjectStore store;
  private final Uploads uploads;

  UploadCompletion(ObjectStore store, Uploads uploads) {
    this.store = store;
    this.uploads = uploads;
  }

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
    if (size > Objects.BYTES_MAX) {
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
      if (new PartJoiner(store.client(), uploads.directory(bucket, upload.id()), parts)
              .copyTo(target)
          != size) {
        throw S3Error.INVALID_PART.with("a part was replaced while the upload was being completed");
      }
      // Once the upload is completed or aborted, the key may have a newer object. The cluster
      // checks this atomically from feature level 10 on; below that, only the lookup does.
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
}
