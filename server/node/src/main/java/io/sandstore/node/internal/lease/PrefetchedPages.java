package io.sandstore.node.internal.lease;

import io.sandstore.tree.internal.TreeListings;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Ask;
import io.sandstore.wire.DirectoryEntry;
import io.sandstore.wire.ReadTree;
import java.util.ArrayDeque;
import java.util.LinkedHashSet;
import java.util.Set;
import java.util.function.LongPredicate;

/** Selects the parts of a {@code ReadTree} page that a prefetching client gets. */
final class PrefetchedPages {
  private record Pending(ReadTree.Listing listing, boolean omitted) {}

  private PrefetchedPages() {}

  static boolean isPrefetch(Ask ask) {
    return ask.getCache().getPrefetch() && ask.getQuery().hasReadTree();
  }

  /** Empties the listings that failed or are of a skipped directory, and omits their successors. */
  static Answer without(LongPredicate skipped, ReadTree query, Answer page) {
    Answer.Builder result = page.toBuilder().clearListings();
    ArrayDeque<Pending> pending = new ArrayDeque<>();
    query.getPendingList().forEach(listing -> pending.add(new Pending(listing, false)));
    for (Answer answer : page.getListingsList()) {
      Pending next = pending.pop();
      boolean empty =
          next.omitted || answer.hasFault() || skipped.test(next.listing.getDirectory());
      if (!next.omitted) {
        result.addListings(empty ? Answer.getDefaultInstance() : answer);
      }
      for (ReadTree.Listing successor : TreeListings.successors(next.listing, answer).reversed()) {
        pending.push(new Pending(successor, empty));
      }
    }
    return result.build();
  }

  /** Returns the listed directories, and the entries of those that the caller may search. */
  static Set<Long> inodes(Answer page) {
    Set<Long> inodes = new LinkedHashSet<>();
    for (Answer listing : page.getListingsList()) {
      inodes.add(listing.getAttributes().getInode());
      for (DirectoryEntry entry : listing.getEntriesList()) {
        if (entry.getAttributes().getLinks() > 0) {
          inodes.add(entry.getAttributes().getInode());
        }
      }
    }
    return inodes;
  }
}
