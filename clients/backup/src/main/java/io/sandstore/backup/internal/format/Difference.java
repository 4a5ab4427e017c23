package io.sandstore.backup.internal.format;

import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** The entries of a directory that another directory lacks, or has with any difference. */
final class Difference implements Listing {
  private final Listing own;
  private final NameCursor other;
  private @Nullable Entry counterpart;

  /**
   * @param other null to list all entries
   */
  Difference(SuspectPacks repository, Listing own, @Nullable Entry other) {
    this.own = own;
    this.other =
        new NameCursor(new PageReader(repository, other == null ? null : other.contents()));
  }

  @Override
  public @Nullable Entry next() throws IOException {
    while (true) {
      Entry entry = own.next();
      counterpart = entry == null ? null : other.find(entry.metadata());
      if (entry == null || !entry.equals(counterpart)) {
        return entry;
      }
    }
  }

  /** Returns the other directory's entry of the name that {@link #next} returned last. */
  @Nullable Entry counterpart() {
    return counterpart;
  }
}
