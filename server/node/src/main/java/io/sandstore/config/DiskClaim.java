package io.sandstore.config;

import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A claim template on Kubernetes for one of each node's disks.
 *
 * @param name {@code disk-0}, {@code disk-1} and so on
 */
public record DiskClaim(String name, String storageClass, int gibibytes) {

  private static final String NAME = "disk-[0-9]+";
  private static final Pattern TEXT =
      Pattern.compile("(" + NAME + "):([a-z0-9][a-z0-9.-]*):([1-9][0-9]{0,5})");

  /** Parses {@code NAME:STORAGE_CLASS:GIB}. */
  public static DiskClaim parse(String text) {
    Matcher parts = TEXT.matcher(text);
    if (!parts.matches()) {
      throw new IllegalArgumentException(
          "a claim must be disk-N:STORAGE_CLASS:GIB, not '%s'".formatted(text));
    }
    return new DiskClaim(parts.group(1), parts.group(2), Integer.parseInt(parts.group(3)));
  }

  /** Returns true for the name of a disk's claim template, volume or mount. */
  public static boolean isName(String name) {
    return name.matches(NAME);
  }

  /** Returns true if the other is this claim, with the same or a larger size. */
  public boolean canBecome(DiskClaim other) {
    return name.equals(other.name)
        && storageClass.equals(other.storageClass)
        && gibibytes <= other.gibibytes;
  }
}
