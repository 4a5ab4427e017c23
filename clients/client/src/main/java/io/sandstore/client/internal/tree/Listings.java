package io.sandstore.client.internal.tree;

import io.sandstore.client.internal.metadata.ClientParts;
import io.sandstore.client.internal.transport.ClusterLevel;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Waits;
import io.sandstore.tree.internal.TreeListings;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Query;
import io.sandstore.wire.ReadTree;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Fetches the listings of a walk in depth-first order, one page ahead of their use. Below feature
 * level 12, it lists several directories concurrently instead. Not thread-safe.
 */
final class Listings {
  /** Pages start small, because many walks end early, and then double. */
  private static final int FIRST_PAGE = 1024;

  private static final int CONCURRENT_DIRECTORIES = 16;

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

  /** The queries in flight: one for a page, or one for each of the first pending listings. */
  private final List<CompletableFuture<Answer>> queries = new ArrayList<>();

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
      if (queries.isEmpty()
          || queries.stream().anyMatch(CompletableFuture::isCompletedExceptionally)) {
        send(); // A query that failed before it was needed says nothing about the cluster now.
      }
      receive();
    }
    Answer answer = listing.answer;
    buffered -= weight(answer);
    if (queries.isEmpty() && buffered <= TreeListings.PAGE_MAX) {
      send(client.level().isKnownToInclude(ClusterLevel.RELEASE_0_5));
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

  private void send() throws IOException {
    send(client.level().includes(ClusterLevel.RELEASE_0_5));
  }

  private void send(boolean wholePage) {
    queries.clear();
    pending.removeIf(listing -> listing.dropped);
    Stream<ReadTree.Listing> positions = pending.stream().map(listing -> listing.position);
    if (!wholePage) {
      positions
          .limit(buffered <= TreeListings.PAGE_MAX ? CONCURRENT_DIRECTORIES : 1)
          .forEach(
              at -> start(Query.newBuilder().setReadDirectory(TreeListings.single(options, at))));
    } else if (!pending.isEmpty()) {
      ReadTree.Builder page = options.toBuilder().setLimit(pageSize);
      positions.limit(TreeListings.PENDING_MAX).forEach(page::addPending);
      start(Query.newBuilder().setReadTree(page));
      pageSize = Math.min(2 * pageSize, TreeListings.PAGE_MAX);
    }
  }

  private void start(Query.Builder query) {
    queries.add(Waits.start(client.host(), "list tree", () -> answer(query)));
  }

  /** Returns an error that concerns one directory as its answer, as a page does. */
  private Answer answer(Query.Builder query) throws IOException {
    try {
      return client.metadata().query(query);
    } catch (PosixException e) {
      if (query.hasReadTree() || (e.errno() != Errno.EACCES && e.errno() != Errno.ESTALE)) {
        throw e;
      }
      return Answer.newBuilder().setFault(e.fault()).build();
    }
  }

  private void receive() throws IOException {
    List<Answer> answers = new ArrayList<>();
    for (CompletableFuture<Answer> query : queries) {
      answers.add(Waits.join(client.host().clock(), query, LIMIT));
    }
    queries.clear();
    if (answers.getFirst().getListingsCount() == 0) {
      fill(answers);
    } else {
      answers.getFirst().getListingsList().forEach(listing -> fill(List.of(listing)));
    }
  }

  /** Assigns answers to the first pending listings, and replaces those with their successors. */
  private void fill(List<Answer> answers) {
    List<Listing> next = new ArrayList<>();
    for (Answer answer : answers) {
      Listing listing = pending.pop();
      listing.answer = answer;
      sawRemoval |= answer.getFault().getErrno() == Errno.ESTALE;
      buffered += listing.dropped ? 0 : weight(answer);
      for (ReadTree.Listing position : TreeListings.successors(listing.position, answer)) {
        Listing successor = new Listing(position);
        successor.dropped = listing.dropped;
        listing.successors.add(successor);
        next.add(successor);
      }
    }
    next.reversed().forEach(pending::push);
  }

  private static int weight(Answer listing) {
    return 1 + listing.getEntriesCount();
  }
}
