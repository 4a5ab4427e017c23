package io.sandstore.trees.copy;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.DefaultMode;
import io.sandstore.client.FileStat;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.tree.AtomicFile;
import io.sandstore.client.internal.tree.EntryName;
import io.sandstore.client.internal.tree.ModeLimit;
import io.sandstore.client.internal.tree.NewAttributes;
import io.sandstore.host.internal.IoTask;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.trees.write.Existing;
import io.sandstore.trees.write.FileBatches;
import io.sandstore.trees.write.NewEntry;
import io.sandstore.trees.write.TreeBatch;
import io.sandstore.trees.write.TreeWriter;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/** Chooses the mode and the policy for each file that a copy writes into a cluster. Thread-safe. */
final class ClusterWrites {
  /** The target of a single file is not listed. If it exists, a batch sends the data in vain. */
  private static final int UNLISTED_BYTES_MAX = 128 << 10;

  private final CopyContext context;
  private final SandstoreClient client;
  private final CopyOptions options;
  private final CopySource source;
  private final TreeWriter writer;

  ClusterWrites(CopyContext context, CopySource source) {
    this.context = context;
    this.client = context.client();
    this.options = context.options();
    this.source = source;
    this.writer = new TreeWriter(client);
  }

  /** Within a cluster, only {@code preserve} copies times, and modes onto existing entries. */
  boolean copiesAttributes() {
    return options.fileMode.isEmpty() && (options.preserve || source instanceof LocalSource);
  }

  boolean batches(CopyStep file) throws IOException {
    FileStat old = file.old();
    if (source instanceof ClusterSource
        || (file.isTop() && (options.resumes() || file.stat().size() > UNLISTED_BYTES_MAX))) {
      return false;
    } else if (old == null) {
      return true;
    }
    return old.isFile()
        && options.way != CopyOptions.Way.IN_PLACE
        && (options.preserve || (old.mode() & 0777) == options.mode(file));
  }

  List<CopyStep> writeBatch(List<CopyStep> files, IoTask directories) throws IOException {
    List<Optional<byte[]>> contents =
        source.read(files.stream().map(CopySource.SmallFile::sourceOf).toList());
    List<CopyStep> remaining = new ArrayList<>();
    List<CopyStep> sent = new ArrayList<>();
    List<FileBatches.SmallFile> batch = new ArrayList<>();
    for (int i = 0; i < files.size(); i++) {
      byte[] bytes = contents.get(i).orElse(null);
      if (bytes == null || SparseCopy.hasHole(bytes) || !LocalSource.hasListedMode(files.get(i))) {
        remaining.add(files.get(i));
      } else {
        sent.add(files.get(i));
        batch.add(new FileBatches.SmallFile(forBatch(files.get(i)), bytes));
      }
    }
    List<Optional<FileStat>> results =
        context.outages().get(() -> FileBatches.publish(client.parts(), batch, directories));
    if (options.preserve) {
      completeAttributes(batch, results);
    }
    for (int i = 0; i < sent.size(); i++) {
      CopyStep file = sent.get(i);
      if (results.get(i).isEmpty()) {
        remaining.add(file);
      } else {
        context.listener().bytes(file.stat().size());
        context.listener().file();
      }
    }
    return remaining;
  }

  private NewEntry forBatch(CopyStep file) {
    // The cluster may assign another owner or group, which must not get the source's rights.
    int mode =
        options.preserve ? ModeLimit.forAnyGroup(file.stat().mode() & 0777) : options.mode(file);
    return NewEntry.file(EntryName.of(client, file.to()), file.limit().toCreate(mode))
        .with(NewAttributes.of(options.attributes(file)))
        .with(new Existing.Update(file.old(), mode));
  }

  /** Sets what the batch could not. A file for which that fails counts as rejected. */
  private void completeAttributes(
      List<FileBatches.SmallFile> files, List<Optional<FileStat>> results) throws IOException {
    TreeBatch batch = new TreeBatch(client, context.outages());
    for (int i = 0; i < files.size(); i++) {
      int index = i;
      NewAttributes wanted = files.get(i).entry().attributes();
      FileStat created = results.get(i).orElse(null);
      if (created != null && !wanted.matches(created)) {
        batch.setAttributes(
            created.inode(), wanted.change(), _ -> results.set(index, Optional.empty()));
      }
    }
    batch.flush();
  }

  void write(CopyStep file, LongConsumer reached) throws IOException {
    String path = file.to();
    FileStat old = findReplaceable(path);
    if (old != null && options.way == CopyOptions.Way.KEEP_EXISTING) {
      return;
    }
    try (CopySource.Reader in = source.open(file.from())) {
      FileStat stat = file.stat(in.version());
      boolean inPlace = isInPlace(old, file.isTop());
      FileStat updated =
          inPlace && old != null && old.isSymlink()
              ? Attempts.get(() -> client.stat(path), Errno.ENOENT).orElse(null)
              : old;
      int mode = options.mode(file, stat, updated);
      int keptBits =
          updated == null || copiesAttributes() ? mode : file.limit().keptBits(stat, updated);
      AttributeChange attributes =
          copiesAttributes() ? options.attributes(stat, mode) : AttributeChange.NONE;
      Existing existing =
          inPlace
              ? new Existing.Overwrite(updated, keptBits)
              : new Existing.Update(old, keptBits & 0777);
      NewEntry entry =
          NewEntry.file(EntryName.of(client, path), file.limit().toCreate(mode & 0777))
              .with(NewAttributes.of(attributes))
              .with(existing);
      ResumableUpload.Rest rest =
          (out, start) ->
              context.transfer(
                  source, file.from(), in, new ClusterOutput(client.parts(), out), start, reached);
      AtomicFile.Content content =
          in instanceof ClusterSource.OpenFile shared
              ? out -> out.copyFrom(shared.file())
              : out -> rest.write(out, 0);
      if (inPlace
          || !(source instanceof LocalSource)
          || new ResumableUpload(context, path, in, rest, writer.atomicFile(entry))
              .tryWrite()
              .isEmpty()) {
        writer.write(entry, content);
      }
    }
  }

  /** In place, an outage fails the stream. */
  void write(InputStream in, String path) throws IOException {
    AtomicFile.Content content =
        out -> {
          byte[] bytes = new byte[1 << 20];
          for (int count = in.read(bytes); count >= 0; count = in.read(bytes)) {
            out.write(ByteBuffer.wrap(bytes, 0, count));
          }
        };
    FileStat old =
        context.outages().get(() -> Optional.ofNullable(findReplaceable(path))).orElse(null);
    if (isInPlace(old, true)) {
      NewEntry file = NewEntry.file(EntryName.of(client, path), DefaultMode.FILE);
      writer.write(file.with(new Existing.Overwrite(old, 0777)), content);
    } else {
      new StreamUpload(in).publish(context, path, old);
    }
  }

  private @Nullable FileStat findReplaceable(String path) throws IOException {
    FileStat old = Attempts.get(() -> client.lstat(path), Errno.ENOENT).orElse(null);
    if (old != null && old.isDirectory() && options.way != CopyOptions.Way.KEEP_EXISTING) {
      throw new PosixException(Errno.EISDIR, path + " is a directory");
    }
    return old;
  }

  private boolean isInPlace(@Nullable FileStat old, boolean named) {
    return (old == null || old.isFile())
        ? options.way == CopyOptions.Way.IN_PLACE
        : named && old.isSymlink();
  }
}
