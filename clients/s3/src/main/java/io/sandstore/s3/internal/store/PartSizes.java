package io.sandstore.s3.internal.store;

import io.sandstore.s3.internal.protocol.Range;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.protocol.S3Exception;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;

/**
 * The sizes of the parts that an object was made of: clients ask for them one by one.
 *
 * @param known false: the object came in one piece, or nobody knows any more
 */
public record PartSizes(boolean known, List<Long> sizes) {

  /** Among the sums of the bytes, with which it goes when somebody writes to them. */
  public static final String ATTRIBUTE = "x-parts";

  public static final int PARTS_MAX = 10_000;
  private static final int TEXT_MAX = 8 << 10;

  public static PartSizes of(StoredObject object) {
    long size = object.file().size();
    List<Long> sizes = parse(object.attributes().sums().getOrDefault(ATTRIBUTE, ""));
    boolean known = !sizes.isEmpty() && sizes.stream().mapToLong(s -> s).sum() == size;
    return new PartSizes(known, known ? sizes : List.of(size));
  }

  /** Anybody who has the cluster mounted may have written it: empty if it is too much. */
  private static List<Long> parse(String text) {
    List<Long> sizes = new ArrayList<>();
    for (String run : text.split(",", -1)) {
      if (!run.matches("[0-9]{1,13}x[0-9]{1,5}")) {
        return List.of();
      }
      int x = run.indexOf('x');
      int count = Integer.parseInt(run.substring(x + 1));
      if (sizes.size() + count > PARTS_MAX) {
        return List.of();
      }
      long size = Long.parseLong(run.substring(0, x));
      if (size > 0) { // the last one may have no bytes: nobody can ask for these
        sizes.addAll(Collections.nCopies(count, size));
      }
    }
    return sizes;
  }

  /** Sizes and how often each follows itself: 5242880x3,77x1; empty if that is too long. */
  public static String text(List<Long> sizes) {
    StringBuilder text = new StringBuilder();
    for (int i = 0; i < sizes.size(); ) {
      int begin = i;
      while (i < sizes.size() && sizes.get(i).equals(sizes.get(begin))) {
        i++;
      }
      text.append(begin == 0 ? "" : ",").append(sizes.get(begin)).append('x').append(i - begin);
    }
    return text.length() > TEXT_MAX ? "" : text.toString();
  }

  /**
   * @param number from 1 on
   * @throws S3Exception if the object has no such part
   */
  public Range range(int number) throws S3Exception {
    if (number < 1 || number > sizes.size()) {
      throw S3Error.INVALID_PART.with(
          "partNumber is out of range: the object has %d parts".formatted(sizes.size()));
    }
    long start = sizes.subList(0, number - 1).stream().mapToLong(s -> s).sum();
    return new Range(start, start + sizes.get(number - 1));
  }
}
