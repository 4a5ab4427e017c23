package io.sandstore.backup.internal.format;

import com.google.protobuf.ByteString;
import io.sandstore.backup.DamagedBackupException;
import io.sandstore.wire.DirectoryEntry;
import java.io.IOException;
import java.util.Comparator;
import org.jspecify.annotations.Nullable;

/** Looks up ascending names in a stored directory. The entries of a corrupt page are missing. */
public final class NameCursor {
  private static final Comparator<ByteString> NAME_ORDER =
      ByteString.unsignedLexicographicalComparator();

  private final PageReader stored;
  private @Nullable Entry candidate;

  public NameCursor(PageReader stored) {
    this.stored = stored;
  }

  /** Reads the first page, unless that has happened. */
  public void start() throws IOException {
    if (candidate == null) {
      candidate = next();
    }
  }

  /** Returns the stored entry of the same name. Call it in name order. */
  public @Nullable Entry find(DirectoryEntry entry) throws IOException {
    while (candidate == null
        || NAME_ORDER.compare(candidate.metadata().getNameBytes(), entry.getNameBytes()) < 0) {
      candidate = next();
      if (candidate == null) {
        return null;
      }
    }
    return candidate.name().equals(entry.getName()) ? candidate : null;
  }

  private @Nullable Entry next() throws IOException {
    while (true) {
      try {
        return stored.next();
      } catch (DamagedBackupException e) {
        // The next call continues after that page.
      }
    }
  }
}
