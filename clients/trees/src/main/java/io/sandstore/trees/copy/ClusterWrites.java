package io.sandstore.trees.copy;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.DefaultMode;
import io.sandstore.client.FileStat;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.Attempts;
import io.sandstore.client.internal.metadata.MetadataClient;
import io.sandstore.client.internal.transport.ClusterLevel;
import io.sandstore.client.internal.tree.AtomicFile;
import io.sandstore.client.internal.tree.ModeLimit;
import io.sandstore.client.internal.tree.StepBatch;
import io.sandstore.rpc.PosixException;
import io.sandstore.trees.write.FileBatches;
import io.sandstore.wire.Compound;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Expected;
import io.sandstore.wire.KeepPermissions;
import io.sandstore.wire.Publish;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Optional;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/** Writes the regular files of a copy into a cluster. Thread-safe. */
final class ClusterWrites {
  /** The target of a single file is not listed. If it exists, a batch sends the data in vain. */
  private static final int UNLISTED_BYTES_MAX = 128 << 10;

  private final CopyContext context;
  private final SandstoreClient client;
  private final CopyOptions options;
  private final CopySource source;

  ClusterWrites(CopyContext context, CopySource source) {
    this.context = context;
    this.client = context.client();
    this.options = context.options();
    this.source = source;
  }

  /** Within a cluster, only {@code preserve} copies times, and modes onto existing entries. */
  boolean copiesAttributes() {
    return options.preserve || source instanceof LocalSource;
  }

  boolean batches(CopyStep file) throws IOException {
    FileStat old = file.old();
    if (source instanceof ClusterSource
        || (file.isTop() && (options.resumes() || file.stat().size() > UNLISTED_BYTES_MAX))) {
      return false;
    } else if (old == null) {
      return context.outages().get(client::supportsBatches);
    }
    return old.isFile()
        && options.way != CopyOptions.Way.IN_PLACE
        && (options.preserve || (old.mode() & 0777) == options.mode(file))
        && client.parts().level().isKnownToInclude(ClusterLevel.RELEASE_0_5);
  }

  List<CopyStep> writeBatch(List<CopyStep> files, Attempts.Task directories) throws IOException {
    List<Optional<byte[]>> contents =
        source.read(files.stream().map(CopySource.SmallFile::sourceOf).toList());
    List<CopyStep> remaining = new ArrayList<>();
    List<CopyStep> sent = new ArrayList<>();
    List<Compound.Step> steps = new ArrayList<>();
    for (int i = 0; i < files.size(); i++) {
      byte[] bytes = contents.get(i).orElse(null);
      if (bytes == null || SparseCopy.hasHole(bytes) || !LocalSource.hasListedMode(files.get(i))) {
        remaining.add(files.get(i));
      } else {
        sent.add(files.get(i));
        steps.add(step(files.get(i), bytes));
      }
    }
    List<Optional<FileStat>> results =
        context.outages().get(() -> FileBatches.publish(client.parts(), steps, directories));
    if (options.preserve) {
      completeAttributes(sent, results);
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

  private Compound.Step step(CopyStep file, byte[] bytes) {
    // The cluster may assign another owner or group, which must not get the source's rights.
    int mode =
        options.preserve ? ModeLimit.forAnyGroup(file.stat().mode() & 0777) : options.mode(file);
    Publish.Builder op =
        FileBatches.newFile(MetadataClient.location(file.to()), bytes, file.limit().toCreate(mode));
    FileStat old = file.old();
    if (old != null) {
      op.setExpected(
          Expected.newBuilder()
              .setInode(old.inode())
              .setSize(old.size())
              .setMtimeMs(old.mtimeMs())
              .setMtimeNs(old.mtimeNs())
              .setNoXattrs(true));
      if (!options.preserve) {
        op.setKeep(KeepPermissions.newBuilder().setModeMask(mode));
      }
    }
    return FileBatches.step(op, file.stat(), options.preserve);
  }

  /** Sets what the batch could not. A file for which that fails counts as rejected. */
  private void completeAttributes(List<CopyStep> files, List<Optional<FileStat>> results)
      throws IOException {
    StepBatch batch = new StepBatch(client.parts());
    for (int i = 0; i < files.size(); i++) {
      FileStat wanted = files.get(i).stat();
      FileStat created = results.get(i).orElse(wanted);
      if (!options.sameAttributes(files.get(i), created) || wanted.atimeMs() != created.atimeMs()) {
        int index = i;
        batch.setattr(
            StepBatch.existing(created.inode()),
            options.attributes(files.get(i)),
            _ -> results.set(index, Optional.empty()));
      }
    }
    context.outages().run(batch::flush);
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
      AtomicFile atomic =
          new AtomicFile(client, path)
              .mode(file.limit().toCreate(mode & 0777))
              .attributes(attributes)
              .replacing(old)
              .keepingBits(keptBits & 0777);
      ResumableUpload.Rest rest =
          (out, start) ->
              context.transfer(
                  source, file.from(), in, SparseCopy.to(client.parts(), out), start, reached);
      AtomicFile.Content content =
          in instanceof ClusterSource.OpenFile shared
              ? out -> out.copyFrom(shared.file())
              : out -> rest.write(out, 0);
      if (inPlace) {
        if (updated != null && updated.isFile() && (updated.mode() & ~keptBits & 077) != 0) {
          client.setattr(path, AttributeChange.NONE.withMode(updated.mode() & (keptBits | 0700)));
        }
        writeInPlace(path, file.limit().toCreate(mode & 0777), attributes, content);
      } else if (!(source instanceof LocalSource)
          || new ResumableUpload(context, path, in, rest, atomic).tryWrite().isEmpty()) {
        atomic.write(content);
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
      writeInPlace(path, DefaultMode.FILE, AttributeChange.NONE, content);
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

  private void writeInPlace(
      String path, int mode, AttributeChange attributes, AtomicFile.Content content)
      throws IOException {
    try (SandFile out =
        client.open(
            path, EnumSet.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT, OpenFlag.O_TRUNC), mode)) {
      content.writeTo(out);
      out.fsync();
      out.setattr(attributes);
    }
  }
}
