package io.sandstore.client.internal.tree;

import io.sandstore.client.internal.metadata.ClientParts;
import io.sandstore.rpc.internal.Waits;
import io.sandstore.tree.internal.TreeListings;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Query;
import io.sandstore.wire.ReadTree;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Fetches the listings of a walk in depth-first order, one page ahead of their use. Not
 * thread-safe.
 */
final class Listings {
  /** Pages start small, because many walks end early, and then double. */
  private static final int FIRST_PAGE = 1024;

  /** Each query has its own, shorter deadline. */
  private static final Duration LIMIT = Duration.ofDays(1);

  /** Up to 1,000 entries of one directory. */
  static final class Listing {
    final ReadTree.Listing position;

    /** Those that the walk has not taken yet; see {@link TreeListings#successors}. */
    final ArrayDeque<Listing> successors = new ArrayDeque<>(0);

    private @Nullable Answer answer;
    private boolean dropped;

    private Listing(ReadTree.Listing position) {
      this.position = position;
    }
  }

  private final ClientParts client;
  private final ReadTree options;

  /** The listings without an answer, in the order of the walk. */
  private final ArrayDeque<Listing> pending = new ArrayDeque<>();

  /** The query in flight. */
  private @Nullable CompletableFuture<Answer> query;

  private int pageSize = FIRST_PAGE;
  private boolean sawRemoval;

  /** The entries and listings that have arrived and are not taken yet. */
  private int buffered;

  Listings(ClientParts client, ReadTree options) {
    this.client = client;
    this.options = options;
  }

  /** Adds a listing that precedes all others. Only before the first {@link #take}. */
  Listing push(ReadTree.Listing position) {
    pending.push(new Listing(position));
    return pending.getFirst();
  }

  /** Waits for the next listing of the walk. After an exception, the call can be repeated. */
  Answer take(Listing listing) throws IOException {
    while (listing.answer == null) {
      if (query == null || query.isCompletedExceptionally()) {
        send(); // A query that failed before it was needed says nothing about the cluster now.
      }
      receive();
    }
    Answer answer = listing.answer;
    buffered -= weight(answer);
    if (query == null && buffered <= TreeListings.PAGE_MAX) {
      send();
    }
    return answer;
  }

  /** Returns true if a directory was found removed since the last call. */
  boolean takeRemoval() {
    boolean seen = sawRemoval;
    sawRemoval = false;
    return seen;
  }

  /** Discards a listing that was not taken, and all that follow from it. */
  void drop(Listing first) {
    ArrayDeque<Listing> rest = new ArrayDeque<>(List.of(first));
    while (!rest.isEmpty()) {
      Listing listing = rest.pop();
      listing.dropped = true;
      buffered -= listing.answer == null ? 0 : weight(listing.answer);
      rest.addAll(listing.successors);
    }
  }

  private void send() {
    query = null;
    pending.removeIf(listing -> listing.dropped);
    if (!pending.isEmpty()) {
      ReadTree.Builder page = options.toBuilder().setLimit(pageSize);
      pending.stream()
          .limit(TreeListings.PENDING_MAX)
          .forEach(listing -> page.addPending(listing.position));
      Query.Builder request = Query.newBuilder().setReadTree(page);
      query = Waits.start(client.host(), "list tree", () -> client.metadata().query(request));
      pageSize = Math.min(2 * pageSize, TreeListings.PAGE_MAX);
    }
  }

  private void receive() throws IOException {
    Answer page = Waits.join(client.host().clock(), Objects.requireNonNull(query), LIMIT);
    query = null;
    page.getListingsList().forEach(this::fill);
  }

  /** Assigns an answer to the first pending listing, and replaces that with its successors. */
  private void fill(Answer answer) {
    Listing listing = pending.pop();
    listing.answer = answer;
    sawRemoval |= answer.getFault().getErrno() == Errno.ESTALE;
    buffered += listing.dropped ? 0 : weight(answer);
    for (ReadTree.Listing position : TreeListings.successors(listing.position, answer)) {
      Listing successor = new Listing(position);
      successor.dropped = listing.dropped;
      listing.successors.add(successor);
    }
    listing.successors.reversed().forEach(pending::push);
  }

  private static int weight(Answer listing) {
    return 1 + listing.getEntriesCount();
  }
}
