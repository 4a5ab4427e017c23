package io.sandstore.s3;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.FileStat;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.TreeRemoval;
import io.sandstore.client.WholeFiles;
import io.sandstore.client.WholeFiles.Described;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Base64;
import java.util.EnumSet;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.random.RandomGenerator;

/**
 * Objects that come in parts. Each upload is a directory beside the buckets, with a file that says
 * what it becomes and one for each part; the object then shares the parts' blocks, and no byte is
 * copied.
 */
final class Uploads {

  private static final String META = "upload";
  private static final String ID = "[0-9a-f]{32}";
  static final int PARTS_MAX = 10_000;
  private static final long PART_BYTES_MIN = 5 << 20;
  private static final int REMOVALS_MAX = 5;

  /** Of an object: which upload it was, so that completing it again finds it done. */
  private static final String DONE = "x-upload";

  private static final String TYPE = "x-amz-checksum-type";

  /** An upload that began; empty names are not known. */
  record Upload(String key, String id, FileStat stat, Attributes attributes) {}

  record Part(int number, FileStat file, Attributes attributes) {
    String etag() {
      return attributes.etag(file);
    }
  }

  /** What a client says of a part. */
  record Wanted(int number, String etag, Map<Sum, byte[]> sums) {}

  private final ObjectStore store;
  private final RandomGenerator random;

  /**
   * @param random from which names are made that nobody can guess
   */
  Uploads(ObjectStore store, RandomGenerator random) {
    this.store = store;
    this.random = random;
  }

  private String directory(String bucket) {
    return store.scratch() + "/" + bucket;
  }

  /** That of an upload, if its id can be one. */
  private String directory(String bucket, String id) throws S3Exception {
    if (!id.matches(ID)) {
      throw noSuchUpload();
    }
    return directory(bucket) + "/" + id;
  }

  private static S3Exception noSuchUpload() {
    return S3Error.NO_SUCH_UPLOAD.with("the upload does not exist, or was completed or aborted");
  }

  /**
   * @param type COMPOSITE or FULL_OBJECT; empty: as the parts come
   */
  String begin(String bucket, String key, Attributes attributes, String type) throws IOException {
    store.requireBucket(bucket);
    ObjectName.of(key);
    byte[] name = new byte[16];
    random.nextBytes(name);
    String id = HexFormat.of().formatHex(name);
    String directory = directory(bucket, id);
    store.makeScratch();
    store.client().mkdirs(directory);
    Attributes kept =
        new Attributes(
            attributes.headers(),
            type.isEmpty() ? Map.of() : Map.of(TYPE, type),
            attributes.tags());
    store
        .files()
        .publish(
            directory + "/" + META,
            key.getBytes(StandardCharsets.UTF_8),
            0600,
            kept.xattrs(),
            WholeFiles.NOTHING);
    return id;
  }

  Upload require(String bucket, String key, String id) throws IOException {
    Upload upload = find(bucket, id).orElseThrow(Uploads::noSuchUpload);
    if (!upload.key.equals(key)) {
      throw noSuchUpload();
    }
    return upload;
  }

  private Optional<Upload> find(String bucket, String id) throws IOException {
    try {
      WholeFiles.Opened meta =
          store.files().open(directory(bucket, id) + "/" + META, Attributes.ALL);
      try (SandFile file = meta.file()) {
        java.nio.ByteBuffer key = java.nio.ByteBuffer.allocate(4096);
        while (file.read(key) > 0) {
          // Until all is there.
        }
        String text = new String(key.array(), 0, key.position(), StandardCharsets.UTF_8);
        return Optional.of(
            new Upload(text, id, file.statWhenOpened(), Attributes.of(meta.xattrs())));
      }
    } catch (PosixException e) {
      if (e.errno() == Errno.ENOENT) {
        return Optional.empty();
      }
      throw e;
    }
  }

  /** A part gets its number; one that had it goes. */
  Part put(String bucket, String id, int number, SandFile file, Map<Sum, byte[]> sums)
      throws IOException {
    Attributes attributes = Attributes.NONE.withSums(sums);
    String path = directory(bucket, id) + "/" + "%05d".formatted(number);
    try {
      FileStat stat = store.files().publish(file, path, attributes.xattrs(), WholeFiles.ANYTHING);
      return new Part(number, stat, attributes);
    } catch (PosixException e) {
      throw e.errno() == Errno.ENOENT ? noSuchUpload() : e;
    }
  }

  /** Parts after a number, in their order, a thousand at most. */
  List<Part> parts(String bucket, String id, int after) throws IOException {
    List<Part> parts = new ArrayList<>();
    String from = "%05d".formatted(after);
    for (Described entry :
        store.files().list(directory(bucket, id), from, 1000, WholeFiles.SUMS).entries()) {
      if (entry.name().matches("[0-9]{5}")) {
        parts.add(
            new Part(Integer.parseInt(entry.name()), entry.stat(), Attributes.of(entry.xattrs())));
      }
    }
    return parts;
  }

  /**
   * Makes the object of its parts, once: a client that got no answer asks again, perhaps another
   * gateway while the first one is still at it.
   *
   * @param whole sums of the whole object, as far as the client says them
   */
  StoredObject complete(
      String bucket,
      String key,
      String id,
      List<Wanted> wanted,
      Map<Sum, String> whole,
      Conditions conditions)
      throws IOException {
    StoredObject object;
    try {
      object = assemble(bucket, key, id, wanted, whole, conditions);
    } catch (S3Exception | PosixException e) {
      Optional<StoredObject> done = store.find(bucket, key);
      if (done.isEmpty() || !id.equals(done.get().attributes().sums().get(DONE))) {
        throw e;
      }
      object = done.get();
    }
    remove(bucket, id);
    return object;
  }

  private StoredObject assemble(
      String bucket,
      String key,
      String id,
      List<Wanted> wanted,
      Map<Sum, String> whole,
      Conditions conditions)
      throws IOException {
    Upload upload = require(bucket, key, id);
    List<Part> parts = chosen(bucket, id, wanted);
    Map<String, String> sums = new TreeMap<>(sumsOf(parts, whole, upload));
    sums.put(DONE, id);
    sums.put(
        PartSizes.ATTRIBUTE,
        PartSizes.text(parts.stream().map(part -> part.file().size()).toList()));
    Attributes attributes =
        new Attributes(upload.attributes().headers(), sums, upload.attributes().tags());
    try (SandFile target = store.unnamed()) {
      long size = 0;
      for (Part part : parts) {
        if (part.file().size() > 0) {
          try (SandFile source =
              store.client().open(part.file().inode(), EnumSet.of(OpenFlag.O_RDONLY))) {
            size += target.copyFrom(source, 0, size, part.file().size());
          }
        }
      }
      if (size != parts.stream().mapToLong(part -> part.file().size()).sum()) {
        throw S3Error.INVALID_PART.with("a part was replaced while the upload was being completed");
      }
      require(bucket, key, id); // if it was completed meanwhile, there may be a newer object
      return store.put(bucket, key, target, attributes, conditions);
    }
  }

  private List<Part> chosen(String bucket, String id, List<Wanted> wanted) throws IOException {
    Map<Integer, Part> there = new LinkedHashMap<>();
    int after = 0;
    List<Part> page;
    do {
      page = parts(bucket, id, after);
      for (Part part : page) {
        there.put(part.number(), part);
        after = part.number();
      }
    } while (!page.isEmpty());
    List<Part> chosen = new ArrayList<>();
    int last = 0;
    for (Wanted want : wanted) {
      if (want.number() <= last) {
        throw S3Error.INVALID_PART_ORDER.with("parts must be in ascending order");
      }
      last = want.number();
      Part part = there.get(want.number());
      if (part == null || !part.etag().equals(want.etag().replace("\"", ""))) {
        throw S3Error.INVALID_PART.with(
            "part " + want.number() + " was not uploaded, or its ETag does not match");
      }
      for (Map.Entry<Sum, byte[]> sum : want.sums().entrySet()) {
        String kept = part.attributes().sums().get(sum.getKey().header());
        if (kept != null && !kept.equals(Base64.getEncoder().encodeToString(sum.getValue()))) {
          throw S3Error.INVALID_PART.with(
              "the checksum of part " + want.number() + " does not match");
        }
      }
      chosen.add(part);
    }
    for (Part part : chosen.subList(0, Math.max(0, chosen.size() - 1))) {
      if (part.file().size() < PART_BYTES_MIN) {
        throw S3Error.ENTITY_TOO_SMALL.with("every part except the last must be at least 5 MiB");
      }
    }
    return chosen;
  }

  /** The sums of the whole, where all parts have one: of the sums, or as if of all bytes. */
  private static Map<String, String> sumsOf(List<Part> parts, Map<Sum, String> whole, Upload upload)
      throws S3Exception {
    Map<String, String> sums = new TreeMap<>();
    for (Sum sum : EnumSet.complementOf(EnumSet.of(Sum.MD5))) {
      List<byte[]> each =
          parts.stream()
              .flatMap(
                  part -> Optional.ofNullable(part.attributes().sums().get(sum.header())).stream())
              .map(Base64.getDecoder()::decode)
              .toList();
      String said = whole.getOrDefault(sum, "");
      if (each.isEmpty() || each.size() != parts.size()) {
        if (!said.isEmpty()) {
          throw S3Error.BAD_DIGEST.with(
              "not every part was uploaded with the checksum " + sum.header());
        }
        continue;
      }
      boolean full =
          (!said.isEmpty() && !said.contains("-"))
              || sum == Sum.CRC64NVME
              || "FULL_OBJECT".equals(upload.attributes().sums().get(TYPE));
      if (full) {
        CrcParts joiner = new CrcParts(sum);
        byte[] all = each.getFirst();
        for (int i = 1; i < each.size(); i++) {
          all = joiner.join(all, each.get(i), parts.get(i).file().size());
        }
        sums.put(sum.header(), Base64.getEncoder().encodeToString(all));
      } else {
        Sum.Digest digest = sum.begin();
        each.forEach(one -> digest.update(one, 0, one.length));
        sums.put(
            sum.header(), Base64.getEncoder().encodeToString(digest.done()) + "-" + each.size());
      }
      if (!said.isEmpty() && !said.equals(sums.get(sum.header()))) {
        throw S3Error.BAD_DIGEST.with("the object does not match the checksum in " + sum.header());
      }
    }
    return sums;
  }

  void abort(String bucket, String key, String id) throws IOException {
    require(bucket, key, id);
    remove(bucket, id);
  }

  /** What says that there is an upload goes first: who completes it again must not miss parts. */
  private void remove(String bucket, String id) throws IOException {
    try {
      store.files().unlink(directory(bucket, id) + "/" + META, WholeFiles.ANYTHING);
    } catch (PosixException e) {
      if (e.errno() != Errno.ENOENT) {
        throw e;
      }
    }
    removeTree(directory(bucket, id));
  }

  /** Others may remove it, too, or add a part: what they leave goes with forgotten uploads. */
  private void removeTree(String directory) throws IOException {
    for (int attempt = 0; attempt < REMOVALS_MAX; attempt++) {
      try {
        TreeRemoval.remove(store.client(), directory);
        return;
      } catch (PosixException e) {
        boolean others = Set.of(Errno.ENOENT, Errno.ESTALE, Errno.ENOTEMPTY).contains(e.errno());
        if (!others) {
          throw e;
        }
        if (store.files().find(directory).isEmpty()) {
          return;
        }
      }
    }
  }

  /** Uploads of a bucket after an id, in the order of their ids. */
  List<Upload> list(String bucket, String after, int most) throws IOException {
    List<Upload> uploads = new ArrayList<>();
    try {
      for (Described entry : store.files().list(directory(bucket), after, most).entries()) {
        find(bucket, entry.name()).ifPresent(uploads::add);
      }
    } catch (PosixException e) {
      if (e.errno() != Errno.ENOENT) {
        throw e;
      }
    }
    return uploads;
  }

  /**
   * Removes the uploads of a bucket that have been idle for {@code unused}, both by the gateway's
   * clock and by the cluster's, so that one wrong clock removes nothing.
   *
   * @return the number of uploads removed
   */
  int removeForgotten(String bucket, Instant now, Duration unused) throws IOException {
    int removed = 0;
    String after = "";
    WholeFiles.Page page;
    do {
      try {
        page = store.files().list(directory(bucket), after, 1000);
      } catch (PosixException e) {
        if (e.errno() == Errno.ENOENT) {
          return removed;
        }
        throw e;
      }
      for (Described entry : page.entries()) {
        after = entry.name();
        boolean isUpload = entry.stat().isDirectory() && entry.name().matches(ID);
        Instant expiry = entry.stat().mtime().plus(unused);
        if (isUpload && expiry.isBefore(now) && expiry.isBefore(clusterDate(bucket))) {
          remove(bucket, entry.name());
          removed++;
        }
      }
    } while (page.more());
    return removed;
  }

  /** Reads the date from an empty attribute change, which also works when the cluster is full. */
  private Instant clusterDate(String bucket) throws IOException {
    return store.client().lsetattr(directory(bucket), AttributeChange.NONE).ctime();
  }

  /** Names below the directory of all uploads: those of buckets, gone ones too. */
  List<String> buckets() throws IOException {
    // A link would have whatever it leads to removed.
    if (store.files().find(store.scratch()).isEmpty()
        || store.client().lstat(store.scratch()).isSymlink()) {
      return List.of();
    }
    return store.client().readdir(store.scratch()).stream()
        .filter(entry -> entry.stat().isDirectory())
        .map(entry -> entry.name())
        .toList();
  }
}
