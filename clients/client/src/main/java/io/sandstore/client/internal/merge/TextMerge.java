package io.sandstore.client.internal.merge;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.List;
import java.util.stream.IntStream;
import org.eclipse.jgit.diff.RawText;
import org.eclipse.jgit.diff.RawTextComparator;
import org.eclipse.jgit.merge.MergeAlgorithm;
import org.eclipse.jgit.merge.MergeFormatter;

/**
 * The merge of three versions of a text by lines.
 *
 * @param bytes with markers around each conflict, in which the source's lines come first
 */
@SuppressWarnings("ArrayRecordComponent") // Large, and never compared.
record TextMerge(byte[] bytes, boolean hasConflicts) {

  static TextMerge of(byte[] base, byte[] source, byte[] workspace) throws IOException {
    var merged =
        new MergeAlgorithm()
            .merge(
                RawTextComparator.DEFAULT,
                new RawText(base),
                new RawText(source),
                new RawText(workspace));
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    new MergeFormatter().formatMerge(out, merged, List.of("base", "source", "workspace"), UTF_8);
    return new TextMerge(out.toByteArray(), merged.containsConflicts());
  }

  /** Looks for a zero byte near the start. JGit's test would also reject a lone carriage return. */
  static boolean isBinary(byte[] bytes) {
    return IntStream.range(0, Math.min(bytes.length, 8000)).anyMatch(i -> bytes[i] == 0);
  }
}
