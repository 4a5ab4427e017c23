package io.sandstore.tree.internal;

import io.sandstore.wire.Answer;
import io.sandstore.wire.DirectoryEntry;
import io.sandstore.wire.FileType;
import io.sandstore.wire.Location;
import io.sandstore.wire.ReadDirectory;
import io.sandstore.wire.ReadTree;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;

/** The order of the listings of a {@code ReadTree} query, which nodes and clients must share. */
public final class TreeListings {
  /** The most pending listings in a query. */
  public static final int PENDING_MAX = 1024;

  /** The number of entries and listings after which a page ends. */
  public static final int PAGE_MAX = 4096;

  private TreeListings() {}

  /** Returns the listings that follow from one, in order. */
  public static List<ReadTree.Listing> successors(ReadTree.Listing listing, Answer answer) {
    List<ReadTree.Listing> next = new ArrayList<>();
    for (DirectoryEntry entry : answer.getEntriesList()) {
      if (enters(listing, entry)) {
        next.add(
            ReadTree.Listing.newBuilder()
                .setDirectory(entry.getAttributes().getInode())
                .setLevels(listing.getLevels() - 1)
                .build());
      }
    }
    if (answer.getMore()) {
      next.add(listing.toBuilder().setAfter(answer.getEntriesList().getLast().getName()).build());
    }
    return next;
  }

  /** Returns true if an entry is listed in turn. Its links are 0 if it cannot be reached. */
  public static boolean enters(ReadTree.Listing listing, DirectoryEntry entry) {
    return listing.getLevels() > 0
        && entry.getAttributes().getType() == FileType.DIRECTORY
        && entry.getAttributes().getLinks() > 0;
  }

  /** Returns the query for one listing alone. */
  public static ReadDirectory single(ReadTree query, ReadTree.Listing listing) {
    return query.getOptions().toBuilder()
        .setLocation(Location.newBuilder().setBase(listing.getDirectory()))
        .setAfter(listing.getAfter())
        .build();
  }

  /** Returns the directory of each listing in a page. */
  public static List<Long> directories(ReadTree query, Answer page) {
    return answered(query, page).stream().map(ReadTree.Listing::getDirectory).toList();
  }

  /** Returns the listings that a page answers, in its order. */
  public static List<ReadTree.Listing> answered(ReadTree query, Answer page) {
    List<ReadTree.Listing> answered = new ArrayList<>();
    ArrayDeque<ReadTree.Listing> pending = new ArrayDeque<>(query.getPendingList());
    for (Answer answer : page.getListingsList()) {
      answered.add(pending.pop());
      successors(answered.getLast(), answer).reversed().forEach(pending::push);
    }
    return answered;
  }
}
