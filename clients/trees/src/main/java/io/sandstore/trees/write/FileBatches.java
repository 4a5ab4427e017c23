package io.sandstore.trees.write;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import io.sandstore.client.AttributeChange;
import io.sandstore.client.BatchWriter;
import io.sandstore.client.FileStat;
import io.sandstore.client.internal.commit.CompoundPacker;
import io.sandstore.client.internal.metadata.ClientParts;
import io.sandstore.client.internal.transport.FromWire;
import io.sandstore.client.internal.tree.NewAttributes;
import io.sandstore.client.internal.tree.Outages;
import io.sandstore.host.internal.IoTask;
import io.sandstore.wire.Command;
import io.sandstore.wire.Compound;
import io.sandstore.wire.Expected;
import io.sandstore.wire.KeepPermissions;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.Publish;
import io.sandstore.wire.Xattr;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;

/**
 * Groups small files into batches, and creates each batch with one block and one commit. Copies and
 * restores use it. Not thread-safe.
 */
public final class FileBatches<T> {
  /** The most data in a batch, and thus in one of its files. */
  public static final int BYTES_MAX = BatchWriter.BYTES_MAX;

  /** The cluster's limit for a new file. */
  private static final int XATTRS_MAX = 16;

  private static final int XATTR_BYTES_MAX = 8 << 10;

  /** A file of a batch. No umask applies. Its name must be free, unless it updates an old file. */
  public record SmallFile(NewEntry entry, ByteString bytes) {
    /** Does not copy the bytes. */
    public SmallFile(NewEntry entry, byte[] bytes) {
      this(entry, UnsafeByteOperations.unsafeWrap(bytes));
    }
  }

  public interface Handler<T> {
    void accept(List<T> batch) throws IOException;
  }

  private final Handler<T> handler;
  private List<T> files = new ArrayList<>();
  private long bytes;

  public FileBatches(Handler<T> handler) {
    this.handler = handler;
  }

  public void add(T file, long size) throws IOException {
    if (files.size() == CompoundPacker.STEPS_MAX || bytes + size > BYTES_MAX) {
      flush();
    }
    files.add(file);
    bytes += size;
  }

  public void flush() throws IOException {
    List<T> full = files;
    files = new ArrayList<>();
    bytes = 0;
    if (!full.isEmpty()) {
      handler.accept(full);
    }
  }

  /**
   * Returns true if a batch can set extended attributes. Otherwise it sets no attributes at all.
   */
  public static boolean canSet(NewAttributes attributes) {
    List<Xattr> xattrs = attributes.xattrs();
    return xattrs.size() <= XATTRS_MAX
        && xattrs.stream().allMatch(xattr -> xattr.getName().startsWith("user."))
        && xattrs.stream().mapToLong(Xattr::getSerializedSize).sum() <= XATTR_BYTES_MAX;
  }

  /** Returns the attributes that a file still needs after its batch. */
  public static Optional<NewAttributes> missing(NewAttributes wanted, FileStat created) {
    if (!canSet(wanted)) {
      return Optional.of(wanted);
    }
    return wanted.matches(created) ? Optional.empty() : Optional.of(wanted.withXattrs(List.of()));
  }

  /** Also requests the owner, group and times. The cluster ignores an owner that is not allowed. */
  private static Compound.Step step(SmallFile file) {
    NewEntry entry = file.entry;
    AttributeChange change = entry.attributes().change();
    Publish.Builder op =
        Publish.newBuilder()
            .setTo(entry.at().location())
            .setMode(entry.mode())
            .setData(file.bytes)
            .setExpected(Expected.getDefaultInstance());
    if (entry.existing() instanceof Existing.Update policy) {
      expectOld(op, policy, change.uid().isEmpty());
    }
    Compound.Step.Builder step = Compound.Step.newBuilder();
    if (canSet(entry.attributes())) {
      op.addAllXattrs(entry.attributes().xattrs());
      change.uid().ifPresent(op::setUid);
      change.gid().ifPresent(op::setGid);
      change.atimeMs().ifPresent(step::setAtimeMs);
      change.atimeNs().ifPresent(step::setAtimeNs);
      change.mtimeMs().ifPresent(step::setMtimeMs);
      change.mtimeNs().ifPresent(step::setMtimeNs);
    }
    return step.setPublish(op).build();
  }

  /** A batch replaces only an unchanged file without extended attributes, which it cannot keep. */
  private static void expectOld(Publish.Builder op, Existing.Update policy, boolean keepsOwner) {
    FileStat old = policy.old();
    if (old == null) {
      return;
    }
    op.setExpected(
        Expected.newBuilder()
            .setInode(old.inode())
            .setSize(old.size())
            .setMtimeMs(old.mtimeMs())
            .setMtimeNs(old.mtimeNs())
            .setNoXattrs(true));
    if (keepsOwner) {
      op.setKeep(KeepPermissions.newBuilder().setModeMask(policy.keptBits()));
    }
  }

  /**
   * Creates files durably and independently of each other.
   *
   * @return the attributes of each file, or empty if it was rejected. Writing it alone gives the
   *     error
   * @throws PosixException ETIMEDOUT, after which any of the files may exist
   */
  public static List<Optional<FileStat>> publish(ClientParts client, List<SmallFile> files)
      throws IOException {
    return publish(client, files, () -> {});
  }

  public static List<Optional<FileStat>> publish(
      ClientParts client, List<SmallFile> files, IoTask beforeCommit) throws IOException {
    List<CompoundPacker.Item> items =
        files.stream().map(file -> new CompoundPacker.Item(client.metadata(), step(file))).toList();
    List<Optional<FileStat>> results = new ArrayList<>();
    while (results.size() < items.size()) {
      List<CompoundPacker.Item> rest = items.subList(results.size(), items.size());
      List<CompoundPacker.Item> batch = rest.subList(0, CompoundPacker.fitting(rest));
      if (!Outages.succeeds(() -> commit(client, batch, beforeCommit, results))) {
        results.addAll(Collections.nCopies(batch.size(), Optional.empty()));
      }
    }
    return results;
  }

  private static void commit(
      ClientParts client,
      List<CompoundPacker.Item> batch,
      IoTask beforeCommit,
      List<Optional<FileStat>> results)
      throws IOException {
    Compound.Builder compound = client.packer().upload(batch);
    beforeCommit.run();
    Outcome outcome = client.metadata().mutate(Command.newBuilder().setCompound(compound));
    for (int i = 0; i < batch.size(); i++) {
      Outcome step = outcome.getSteps(i);
      results.add(
          step.hasFault() ? Optional.empty() : Optional.of(FromWire.stat(step.getAttributes())));
    }
  }
}
