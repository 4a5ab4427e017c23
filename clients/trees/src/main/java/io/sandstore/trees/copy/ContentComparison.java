package io.sandstore.trees.copy;

import io.sandstore.host.internal.FileBytes;
import io.sandstore.task.internal.TaskGroup;
import io.sandstore.trees.write.FileBatches;
import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/** Compares files of equal size byte by byte: small ones in batches, and several at a time. */
record ContentComparison(CopyContext context, CopySource source, CopySource target)
    implements ListingMerge.Comparison {

  @Override
  public Set<String> equalAmong(List<CopyStep> files) throws IOException {
    Set<String> equal = ConcurrentHashMap.newKeySet();
    try (TaskGroup workers = context.workers()) {
      FileBatches<CopyStep> batches =
          new FileBatches<>(
              batch -> workers.start(context.batchWeight(), () -> compare(batch, equal)));
      for (CopyStep file : files) {
        if (file.stat().size() <= FileBatches.BYTES_MAX) {
          batches.add(file, file.stat().size());
        } else {
          workers.start(CopyContext.STREAM_WEIGHT, () -> compareAlone(file, equal));
        }
      }
      batches.flush();
    }
    return equal;
  }

  private void compare(List<CopyStep> files, Set<String> equal) throws IOException {
    List<Optional<byte[]>> wanted =
        source.read(files.stream().map(CopySource.SmallFile::sourceOf).toList());
    List<Optional<byte[]>> present =
        target.read(
            files.stream()
                .map(file -> new CopySource.SmallFile(file.to(), (int) file.stat().size(), null))
                .toList());
    for (int i = 0; i < files.size(); i++) {
      if (wanted.get(i).isEmpty() || present.get(i).isEmpty()) {
        compareAlone(files.get(i), equal);
      } else if (Arrays.equals(wanted.get(i).get(), present.get(i).get())) {
        equal.add(files.get(i).entry().path());
      }
    }
  }

  /** A file that cannot be read counts as different. Copying it reports the error. */
  private void compareAlone(CopyStep file, Set<String> equal) throws IOException {
    try {
      context.outages().runOnFile(file.from(), () -> compare(file, equal));
    } catch (IOException e) {
      if (!EntryFailures.affectsOnePath(e)) {
        throw e;
      }
    }
  }

  private void compare(CopyStep file, Set<String> equal) throws IOException {
    try (CopySource.Reader wanted = source.open(file.from());
        CopySource.Reader present = target.open(file.to())) {
      if (FileBytes.mismatch(wanted, present) < 0) {
        equal.add(file.entry().path());
      }
    }
  }
}
