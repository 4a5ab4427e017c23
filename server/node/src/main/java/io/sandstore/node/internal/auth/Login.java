package io.sandstore.node.internal.auth;

import com.google.protobuf.ByteString;
import io.sandstore.host.Clock;
import io.sandstore.host.Deadline;
import io.sandstore.host.Subject.Role;
import io.sandstore.node.TokenIssuer;
import io.sandstore.replication.Cluster;
import io.sandstore.rpc.Caller;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.Token;
import io.sandstore.rpc.internal.Responses;
import io.sandstore.wire.Account;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Errno;
import io.sandstore.wire.GetAccounts;
import io.sandstore.wire.Query;
import java.io.IOException;
import java.security.MessageDigest;
import java.time.Duration;
import java.util.Optional;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * As whom the other end of a link counts. Nodes, admins and operators with certificates are who
 * these say, also where no cluster answers. Users, readers and those with tokens are what the log
 * says of them, and that is asked again and again: a node that is cut off serves none of them.
 * Thread-safe.
 */
public final class Login {

  /** How long after it was revoked an account may still be taken. */
  static final Duration BELIEVED_FOR = Duration.ofMillis(500);

  /** Likewise a token of another issuer, as long as that answers. */
  private static final Duration VOUCHED_FOR = Duration.ofMinutes(1);

  /**
   * @param capabilityKey of one that needs capabilities for blocks; else empty
   */
  public record Principal(Caller caller, Optional<ByteString> capabilityKey) {}

  private record Vouched(String user, Deadline until) {}

  private record Known(Principal principal, Deadline until) {}

  /** Returns the cluster that stores the accounts, or throws EAGAIN while this node has none. */
  public interface Accounts {
    Cluster cluster() throws PosixException;
  }

  private final Clock clock;
  private final Accounts accounts;
  private final TokenIssuer issuer;
  private final Caller caller;
  private volatile @Nullable Known known;

  private @Nullable Vouched vouched; // guarded by this

  public Login(Clock clock, Accounts accounts, TokenIssuer issuer, Caller caller) {
    this.clock = clock;
    this.accounts = accounts;
    this.issuer = issuer;
    this.caller = caller;
  }

  /**
   * @throws PosixException EACCES with a line that says what to do
   */
  public Principal now(Deadline deadline) throws IOException, InterruptedException {
    if (!caller.role().isConfined() && !(caller instanceof Caller.Guest)) {
      return new Principal(caller, Optional.empty());
    }
    Known last = known;
    if (last == null || last.until.passed()) {
      Deadline until = clock.deadline(BELIEVED_FOR);
      last = new Known(ask(accounts.cluster(), deadline), until);
      known = last;
    }
    return last.principal;
  }

  /** By what this node has applied, however old that is. */
  public Principal asKnownHere(Token token, Function<Query, Answer> localState)
      throws PosixException {
    return ofToken(token, localState.apply(question(token)));
  }

  private Principal ask(Cluster router, Deadline deadline)
      throws IOException, InterruptedException {
    String name = caller.name();
    if (caller instanceof Caller.Guest guest) {
      Optional<Token> token = Token.parse(guest.token());
      if (token.isPresent()) {
        return ofToken(token.get(), router.ask(question(token.get()), deadline));
      }
      name = reviewed(guest.token());
    }
    Account.Builder user =
        Account.newBuilder().setName(name).setUser(Account.User.getDefaultInstance());
    return ofUser(name, first(router.ask(question(user), deadline)).getUser());
  }

  private synchronized String reviewed(String token) throws IOException, InterruptedException {
    Vouched last = vouched;
    if (last != null && !last.until.passed()) {
      return last.user;
    }
    String user;
    try {
      user = issuer.userOf(token);
    } catch (IOException e) {
      if (last == null || e instanceof PosixException) {
        throw e;
      }
      user = last.user; // a link outlasts an issuer that is away
    }
    vouched = new Vouched(user, clock.deadline(VOUCHED_FOR));
    return user;
  }

  private static Query question(Token token) {
    return question(
        Account.newBuilder().setName(token.name()).setToken(Account.Token.getDefaultInstance()));
  }

  private static Query question(Account.Builder like) {
    return Query.newBuilder()
        .setGetAccounts(GetAccounts.newBuilder().setLike(like).setSecrets(true))
        .build();
  }

  /** One of no kind if there is none. */
  private static Account first(Answer answer) throws PosixException {
    Responses.check(answer);
    return answer.getAccountsCount() == 0 ? Account.getDefaultInstance() : answer.getAccounts(0);
  }

  private Principal ofToken(Token shown, Answer answer) throws PosixException {
    Account.Token kept = first(answer).getToken();
    if (!MessageDigest.isEqual(shown.hash(), kept.getHash().toByteArray())) {
      throw new PosixException(Errno.EACCES, shown + " is invalid or was revoked");
    }
    if (kept.getUntilMs() < clock.millis()) {
      throw new PosixException(
          Errno.EACCES, shown + " has expired: create a new one with 'sandstore token add'");
    }
    Account owner = answer.getAccounts(1);
    return ofUser(owner.getName(), owner.getUser());
  }

  private Principal ofUser(String name, Account.User user) throws PosixException {
    Role role = Role.of(user.getRole()).orElse(Role.USER);
    Caller as = caller instanceof Caller.Guest guest ? guest.as(role, name) : caller;
    if (as.role() == Role.USER && role == Role.READER) {
      as = new Caller.Client(role, name); // A user's certificate has the rights of its account.
    }
    if (!user.getRole().isEmpty() && as.role() != role) {
      throw new PosixException(
          Errno.EACCES,
          ("the account %s has the role %s, and its certificate the role %s: ask an admin"
                  + " for one from 'sandstore certs create --role %s'")
              .formatted(name, role.word(), as.role().word(), role.word()));
    }
    if (user.getRole().isEmpty()) {
      throw new PosixException(
          Errno.EACCES,
          ("%s is unknown or was revoked: ask an admin"
                  + " to run 'sandstore user add %s --role %s'")
              .formatted(as.who(), name, as.role().word()));
    }
    return new Principal(as, Optional.of(user.getCapabilityKey()).filter(key -> role.isConfined()));
  }
}
