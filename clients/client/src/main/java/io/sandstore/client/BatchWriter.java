package io.sandstore.client;

import io.sandstore.client.internal.commit.CompoundPacker;
import io.sandstore.client.internal.metadata.MetadataClient;
import io.sandstore.client.internal.transport.FromWire;
import io.sandstore.host.Failures;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Responses;
import io.sandstore.wire.Command;
import io.sandstore.wire.Compound;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Outcome;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/**
 * Packs small files into one block and creates them with one atomic command: all appear at the same
 * moment, or none does. Their directories must exist. Not thread-safe.
 */
public final class BatchWriter {

  public static final int FILES_MAX = 1024;

  /** The limit on the data of all files together. */
  public static final int BYTES_MAX = 4 << 20;

  /** The limit on their paths and attributes, including about 30 bytes of framing per file. */
  public static final int METADATA_BYTES_MAX = CompoundPacker.COMMAND_BYTES_MAX;

  /** A step's tag and length, and its range of the block. */
  private static final int FRAMING_BYTES = 12;

  /** The cluster rejected one file, and therefore created none. */
  public static final class RejectedException extends IOException {
    private static final long serialVersionUID = 1;

    private final int index;
    private final PosixException reason;

    private RejectedException(int index, String path, PosixException reason) {
      super("cannot create " + path + ": " + Failures.describe(reason), reason);
      this.index = index;
      this.reason = reason;
    }

    /** Returns the file's position in the batch. */
    public int index() {
      return index;
    }

    public PosixException reason() {
      return reason;
    }
  }

  private final MetadataClient metadata;
  private final CompoundPacker packer;
  private final List<CompoundPacker.Item> files = new ArrayList<>();
  private long dataBytes;
  private long metadataBytes;

  public BatchWriter(SandstoreClient client) {
    this.metadata = client.metadata();
    this.packer = client.batchPacker;
  }

  /** Returns whether the batch stays within its limits if the file is added. */
  public boolean fits(NewFile file) {
    return files.size() < FILES_MAX
        && dataBytes + dataBytes(file) <= BYTES_MAX
        && metadataBytes + metadataBytes(file) <= METADATA_BYTES_MAX;
  }

  /**
   * Adds a file to the batch, without a request.
   *
   * @throws PosixException E2BIG unless it {@link #fits}
   */
  public void add(NewFile file) throws PosixException {
    if (!fits(file)) {
      throw new PosixException(
          Errno.E2BIG,
          "file %d exceeds a batch's limit of %d files, %d bytes of data or %d bytes of metadata"
              .formatted(files.size() + 1, FILES_MAX, BYTES_MAX, METADATA_BYTES_MAX));
    }
    files.add(new CompoundPacker.Item(metadata, file.withUmaskOf(metadata).step()));
    dataBytes += dataBytes(file);
    metadataBytes += metadataBytes(file);
  }

  private static int dataBytes(NewFile file) {
    return file.step().getPublish().getData().size();
  }

  private static int metadataBytes(NewFile file) {
    return file.step().getSerializedSize() - dataBytes(file) + FRAMING_BYTES;
  }

  /**
   * Creates the files durably and returns their attributes. Whatever the result, the writer is
   * empty afterwards.
   *
   * @throws RejectedException if a file cannot be created, or its path occurs twice
   * @throws PosixException for a malformed path or attribute. After ETIMEDOUT, either all files or
   *     none may exist
   */
  public List<FileStat> commit() throws IOException {
    List<CompoundPacker.Item> batch = List.copyOf(files);
    files.clear();
    dataBytes = 0;
    metadataBytes = 0;
    if (batch.isEmpty()) {
      return List.of();
    }
    Compound.Builder op = packer.upload(batch).setAtomic(true);
    Outcome outcome = metadata.mutate(Command.newBuilder().setCompound(op));
    if (outcome.hasStepFault()) {
      int index = (int) outcome.getValue();
      throw new RejectedException(
          index,
          op.getSteps(index).getPublish().getTo().getPath(),
          PosixException.of(outcome.getStepFault()));
    }
    List<FileStat> created = new ArrayList<>();
    for (Outcome step : outcome.getStepsList()) {
      Responses.check(step);
      created.add(FromWire.stat(step.getAttributes()));
    }
    return created;
  }
}
