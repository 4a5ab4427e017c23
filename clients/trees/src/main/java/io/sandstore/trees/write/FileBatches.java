package io.sandstore.trees.write;

import com.google.protobuf.UnsafeByteOperations;
import io.sandstore.client.BatchWriter;
import io.sandstore.client.FileStat;
import io.sandstore.client.internal.Attempts;
import io.sandstore.client.internal.commit.CompoundPacker;
import io.sandstore.client.internal.metadata.ClientParts;
import io.sandstore.client.internal.transport.FromWire;
import io.sandstore.client.internal.tree.Outages;
import io.sandstore.wire.Command;
import io.sandstore.wire.Compound;
import io.sandstore.wire.Expected;
import io.sandstore.wire.Location;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.Publish;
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

  /** Describes a file whose name must be free. The bytes are not copied, and no umask applies. */
  public static Publish.Builder newFile(Location name, byte[] bytes, int mode) {
    return Publish.newBuilder()
        .setTo(name)
        .setMode(mode)
        .setData(UnsafeByteOperations.unsafeWrap(bytes))
        .setExpected(Expected.getDefaultInstance());
  }

  /**
   * Returns the step that creates a file with the modification time of another.
   *
   * @param preserve also requests its owner, group and access time, which the cluster may ignore
   */
  public static Compound.Step step(Publish.Builder file, FileStat source, boolean preserve) {
    Compound.Step.Builder step =
        Compound.Step.newBuilder().setMtimeMs(source.mtimeMs()).setMtimeNs(source.mtimeNs());
    if (preserve) {
      file.setUid(source.uid()).setGid(source.gid());
      step.setAtimeMs(source.atimeMs()).setAtimeNs(source.atimeNs());
    }
    return step.setPublish(file).build();
  }

  /**
   * Creates files durably and independently of each other. Needs feature level 10.
   *
   * @return the attributes of each file, or empty if it was rejected. Writing it alone gives the
   *     error
   * @throws PosixException ETIMEDOUT, after which any of the files may exist
   */
  public static List<Optional<FileStat>> publish(ClientParts client, List<Compound.Step> steps)
      throws IOException {
    return publish(client, steps, () -> {});
  }

  public static List<Optional<FileStat>> publish(
      ClientParts client, List<Compound.Step> steps, Attempts.Task beforeCommit)
      throws IOException {
    List<CompoundPacker.Item> items =
        steps.stream().map(step -> new CompoundPacker.Item(client.metadata(), step)).toList();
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
      Attempts.Task beforeCommit,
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
