package io.sandstore.client.internal.merge;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.util.stream.Collectors.toSet;

import io.sandstore.client.SandstoreClient;
import io.sandstore.host.internal.Digests;
import java.io.ByteArrayOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.zip.ZipException;
import org.eclipse.jgit.lib.AbbreviatedObjectId;
import org.eclipse.jgit.lib.AnyObjectId;
import org.eclipse.jgit.lib.Constants;
import org.eclipse.jgit.lib.ObjectId;
import org.eclipse.jgit.lib.ObjectLoader;
import org.eclipse.jgit.lib.ObjectReader;

/**
 * Gives JGit the objects of a source and its workspace, and verifies the hash and the type of each.
 * Replace references, grafts and commit graphs have no effect. Not thread-safe.
 */
final class VerifiedObjects extends ObjectReader {
  /** Git knows this object without storing it. */
  private static final ObjectId EMPTY_TREE =
      ObjectId.fromString("4b825dc642cb6eb9a060e54bf8d69288fbee4904");

  /** Receives an object's contents, which are verified only after the last byte. */
  interface Sink {
    OutputStream begin(int type, long size) throws IOException;
  }

  private final FilePages pages;
  private final GitObjects source;
  private final GitObjects workspace;
  private final Set<ObjectId> shallow;
  private final TransferLimits limits;
  private final byte[] buffer = new byte[64 << 10];
  private long totalBytes;
  private long historyBytes;

  VerifiedObjects(
      SandstoreClient client, GitDirectory source, GitDirectory workspace, TransferLimits limits)
      throws IOException {
    this.pages = new FilePages(client);
    this.source = new GitObjects(source, pages);
    this.workspace = new GitObjects(workspace, pages);
    this.limits = limits;
    // Only the source may lack parents: it would not know of a cut in the workspace's history.
    this.shallow =
        source
            .texts()
            .getOrDefault("shallow", "")
            .lines()
            .filter(ObjectId::isId)
            .map(ObjectId::fromString)
            .collect(toSet());
    List<FilePages.File> likely = new ArrayList<>(this.source.likelyFiles(_ -> true));
    likely.addAll(this.workspace.likelyFiles(id -> this.source.looseFile(id).isEmpty()));
    pages.prefetch(likely);
  }

  boolean isInSource(AnyObjectId id) throws IOException {
    return source.has(id);
  }

  /** Reads the loose objects among these with one batch. */
  void prefetch(Collection<? extends AnyObjectId> ids) throws IOException {
    pages.prefetch(
        ids.stream()
            .flatMap(id -> source.looseFile(id).or(() -> workspace.looseFile(id)).stream())
            .toList());
  }

  /** Streams an object of any size, and returns its type. */
  int copy(AnyObjectId id, int type, Sink sink) throws IOException {
    try (StoredObject object = find(id)) {
      if (object.type() < Constants.OBJ_COMMIT
          || object.type() > Constants.OBJ_TAG
          || (type != OBJ_ANY && type != object.type())) {
        throw new TransferException("object " + id.name() + " has the wrong type");
      }
      count(object.size());
      MessageDigest digest = Digests.create("SHA-1");
      String header = Constants.typeString(object.type()) + " " + object.size() + "\0";
      digest.update(header.getBytes(US_ASCII));
      OutputStream out = sink.begin(object.type(), object.size());
      for (long left = object.size(); left > 0; ) {
        int count = object.data().readNBytes(buffer, 0, (int) Math.min(left, buffer.length));
        if (count == 0) {
          throw new EOFException();
        }
        digest.update(buffer, 0, count);
        out.write(buffer, 0, count);
        left -= count;
      }
      if (!ObjectId.fromRaw(digest.digest()).equals(id.copy())) {
        throw new TransferException("object " + id.name() + " does not match its hash");
      }
      return object.type();
    } catch (ZipException | EOFException _) {
      throw new TransferException("object " + id.name() + " is corrupt");
    }
  }

  private StoredObject find(AnyObjectId id) throws IOException {
    if (EMPTY_TREE.equals(id.copy())) {
      return new StoredObject(Constants.OBJ_TREE, 0, InputStream.nullInputStream());
    }
    PackReader.Budget budget =
        bytes -> {
          requireFitsInMemory(id, bytes);
          count(bytes);
        };
    boolean isNew = source.looseFile(id).isEmpty() && workspace.looseFile(id).isPresent();
    Optional<StoredObject> found = isNew ? Optional.empty() : source.open(id, budget);
    return (found.isPresent() ? found : workspace.open(id, budget))
        .orElseThrow(() -> new TransferException("object " + id.name() + " is missing"));
  }

  private void requireFitsInMemory(AnyObjectId id, long bytes) throws TransferException {
    TransferLimits.require("bytes of object " + id.name(), bytes, limits.objectBytes());
  }

  private void count(long bytes) throws TransferException {
    TransferLimits.require("bytes of an object", bytes, limits.totalBytes());
    totalBytes += bytes;
    TransferLimits.require("decompressed bytes", totalBytes, limits.totalBytes());
  }

  byte[] read(AnyObjectId id, int type) throws IOException {
    return open(id, type).getCachedBytes();
  }

  @Override
  public ObjectLoader open(AnyObjectId id, int typeHint) throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    Sink memory =
        (type, size) -> {
          requireFitsInMemory(id, size);
          historyBytes += type == Constants.OBJ_COMMIT ? size : 0;
          TransferLimits.require("bytes of commits", historyBytes, limits.historyBytes());
          return bytes;
        };
    return new ObjectLoader.SmallObject(copy(id, typeHint, memory), bytes.toByteArray());
  }

  @Override
  public Set<ObjectId> getShallowCommits() {
    return shallow;
  }

  @Override
  public Collection<ObjectId> resolve(AbbreviatedObjectId id) {
    throw new UnsupportedOperationException("abbreviated IDs");
  }

  @Override
  public ObjectReader newReader() {
    return this;
  }

  @Override
  public void close() {}
}
