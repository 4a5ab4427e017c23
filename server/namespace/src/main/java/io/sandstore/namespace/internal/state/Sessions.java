package io.sandstore.namespace.internal.state;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import io.sandstore.namespace.internal.fault.Reason;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.fault.StoredFaults;
import io.sandstore.namespace.internal.table.FrozenMap;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.namespace.internal.table.Weights;
import io.sandstore.wire.Command;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Outcome;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.LongConsumer;
import java.util.function.LongPredicate;

/**
 * Who asked what, and what the answer was, so that a request that comes twice is applied once (6.3
 * of Ongaro's thesis). Both the clients and the answers kept for each are bounded.
 *
 * <p>A session ends when its client says so, when it was silent for long, and when it is in the way
 * of a new one: first those that never did anything, then those that were idle for {@link
 * #IDLE_MS}, the longest first. Whoever was active since is kept: its client may still repeat a
 * request under its number, and must not have it applied twice. So {@link #SESSIONS_MAX} clients
 * can be active within a minute, and no number of others keeps a new one out.
 */
public final class Sessions {

  public static final int SESSIONS_MAX = 100_000;
  static final int OUTCOMES_MAX = 1024;

  /** Of one user or reader: it keeps nobody else out, least of all who comes to revoke it. */
  public static final int OF_ONE_MAX = 2048;

  /** The same limit below feature level 12. */
  public static final int OF_ONE_MAX_BEFORE_0_5 = 256;

  /** Of the cluster's age. Clients repeat a request for less, see client.Session. */
  public static final long IDLE_MS = 60_000;

  /** So many make room at a time, which bounds what that costs each new one. */
  private static final int ROOM = 1000;

  public final FrozenMap<Long, Keys.Session> sessions = new FrozenMap<>(Weights::session);
  public final FrozenMap<Keys.Request, ByteString> outcomes = new FrozenMap<>(Weights::outcome);
  public long next = 1;
  private final LongConsumer ended;

  /**
   * @param ended told of every session that ends
   */
  Sessions(LongConsumer ended) {
    this.ended = ended;
  }

  /**
   * Numbers of sessions can be guessed: under another one's, a user would get its answers, and have
   * its next commands taken for done.
   *
   * @param owner 0: an admin, who is believed
   */
  public void requireOwn(long id, int owner) {
    Keys.Session session = owner == 0 ? null : sessions.get(id);
    if (session != null && session.owner() != owner) {
      throw new Refused(Errno.EACCES, Reason.SESSION_NOT_OWNED, id);
    }
  }

  public long open(long nonce, int owner, int ownerMax, long nowMs) {
    for (Map.Entry<Long, Keys.Session> entry :
        sessions.live.tailMap(Math.max(0, next - OUTCOMES_MAX), true).entrySet()) {
      if (entry.getValue().nonce() == nonce && entry.getValue().owner() == owner) {
        return entry.getKey(); // the same client, whose first attempt's answer got lost
      }
    }
    if (owner != 0) {
      makeRoomFor(owner, ownerMax, nowMs);
    }
    if (sessions.live.size() >= SESSIONS_MAX) {
      makeRoom(nowMs);
    }
    if (sessions.live.size() >= SESSIONS_MAX) {
      throw new Refused(Errno.EAGAIN, Reason.TOO_MANY_SESSIONS, SESSIONS_MAX);
    }
    long id = next++;
    sessions.put(id, new Keys.Session(nonce, owner, nowMs, 0, 0, Keys.Reserved.NONE));
    return id;
  }

  private void makeRoomFor(int owner, int ownerMax, long nowMs) {
    List<Map.Entry<Long, Keys.Session>> its =
        sessions.live.entrySet().stream().filter(e -> e.getValue().owner() == owner).toList();
    if (its.size() >= ownerMax) {
      end(
          its.stream()
              .filter(e -> e.getValue().usedMs() + IDLE_MS <= nowMs)
              .findFirst()
              .orElseThrow(() -> new Refused(Errno.EAGAIN, Reason.TOO_MANY_USER_SESSIONS, ownerMax))
              .getKey());
    }
  }

  private void makeRoom(long nowMs) {
    sessions.live.entrySet().stream()
        .filter(e -> e.getValue().isUnused() || nowMs - e.getValue().usedMs() >= IDLE_MS)
        .sorted(
            Comparator.comparing((Map.Entry<Long, Keys.Session> e) -> !e.getValue().isUnused())
                .thenComparingLong(e -> e.getValue().usedMs())
                .thenComparing(Map.Entry::getKey))
        .limit(ROOM)
        .map(Map.Entry::getKey)
        .toList()
        .forEach(this::end);
  }

  /** Forgets a client that says it is done; another one cannot say so for it. */
  public void close(long id, long nonce) {
    Keys.Session session = sessions.get(id);
    if (session != null && session.nonce() == nonce) {
      end(id);
    }
  }

  private void end(long id) {
    sessions.remove(id);
    ended.accept(id);
    forget(id, 0, Long.MAX_VALUE);
  }

  public boolean hasAnswered(Command command) {
    return command.getSession() != 0
        && outcomes.get(new Keys.Request(command.getSession(), command.getSequence())) != null;
  }

  /** The answer that this request got before, if any. */
  public Optional<Outcome> admit(Command command, long nowMs) {
    long id = command.getSession();
    Keys.Session session = sessions.get(id);
    if (session == null) {
      throw new Refused(Errno.SESSION_EXPIRED, Reason.SESSION_EXPIRED, id);
    }
    ByteString known = outcomes.get(new Keys.Request(id, command.getSequence()));
    if (known != null) {
      try {
        return Optional.of(StoredFaults.fromStored(Outcome.parseFrom(known)));
      } catch (InvalidProtocolBufferException e) {
        throw new IllegalStateException("corrupt stored result in session " + id, e);
      }
    }
    if (command.getSequence() < session.acknowledgedBelow()) {
      throw new Refused(Errno.EINVAL, Reason.REQUEST_ACKNOWLEDGED, command.getSequence());
    }
    long below = Math.max(session.acknowledgedBelow(), command.getAcknowledgedBelow());
    int count = session.outcomes() - forget(id, session.acknowledgedBelow(), below);
    sessions.put(id, session.used(nowMs, below, count));
    if (count >= OUTCOMES_MAX) {
      throw new Refused(Errno.EAGAIN, Reason.TOO_MANY_REQUESTS, OUTCOMES_MAX);
    }
    return Optional.empty();
  }

  private int forget(long id, long from, long below) {
    if (below <= from) {
      return 0;
    }
    List<Keys.Request> done =
        new ArrayList<>(
            outcomes
                .live
                .subMap(new Keys.Request(id, from), true, new Keys.Request(id, below), false)
                .keySet());
    done.forEach(outcomes::remove);
    return done.size();
  }

  public void remember(Command command, Outcome stored) {
    long id = command.getSession();
    Keys.Session s = sessions.get(id);
    if (s != null) {
      outcomes.put(new Keys.Request(id, command.getSequence()), stored.toByteString());
      sessions.put(id, s.used(s.usedMs(), s.acknowledgedBelow(), s.outcomes() + 1));
    }
  }

  public Keys.Reserved reserved(long id) {
    Keys.Session session = sessions.get(id);
    return session == null ? Keys.Reserved.NONE : session.reserved();
  }

  public void setReserved(long id, long from, long end) {
    Keys.Session session = sessions.get(id);
    if (session != null) {
      sessions.put(id, session.reserving(Keys.Reserved.of(from, end)));
    }
  }

  /** Ends those of some that were not used since. */
  public void expire(long unusedSinceMs, LongPredicate some) {
    List<Long> old =
        sessions.live.entrySet().stream()
            .filter(entry -> entry.getValue().usedMs() < unusedSinceMs)
            .map(Map.Entry::getKey)
            .filter(some::test)
            .toList();
    old.forEach(this::end);
  }

  public boolean anyUnusedSince(long timeMs, LongPredicate some) {
    return sessions.live.entrySet().stream()
        .anyMatch(entry -> entry.getValue().usedMs() < timeMs && some.test(entry.getKey()));
  }

  public void clear() {
    sessions.clear();
    outcomes.clear();
  }
}
