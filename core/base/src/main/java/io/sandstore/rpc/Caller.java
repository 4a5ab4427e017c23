package io.sandstore.rpc;

import io.sandstore.host.Proof;
import io.sandstore.host.Subject;
import io.sandstore.host.Subject.Role;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Hello;

/**
 * Who is at the other end of a link, as its greeting says and its certificate allows: the same for
 * all its requests.
 */
public sealed interface Caller {

  /** What it may do. */
  Role role();

  /** Whom its certificate names; empty where nobody has to show one. */
  String name();

  /** A program that uses the cluster. */
  record Client(Role role, String name) implements Caller {}

  /** A person's tool, for whom there are places when clients have taken all of theirs. */
  record Operator(Role role, String name) implements Caller {}

  /** One who shows a token: whose it is, is for those to say who know the cluster's accounts. */
  record Guest(String token, boolean operates) implements Caller {
    @Override
    public Role role() {
      return Role.GUEST;
    }

    @Override
    public String name() {
      return Token.parse(token).map(Token::name).orElse(Integer.toHexString(token.hashCode()));
    }

    /** Without the token. */
    @Override
    public String toString() {
      return who();
    }

    /** As the user of its token. */
    public Caller as(Role role, String name) {
      return said(Hello.newBuilder().setOperator(operates).build(), role, name);
    }
  }

  /** Another node, by its name. */
  record Node(String name) implements Caller {
    @Override
    public Role role() {
      return Role.NODE;
    }
  }

  /**
   * The one place where a caller gets its identity: what it says, as far as it can show it. Where
   * links are open, nothing has to be shown, and everybody may do all.
   *
   * @throws PosixException EACCES if it has shown nothing that counts, or that it is another one
   */
  static Caller of(Hello hello, Proof proof) throws PosixException {
    return switch (proof) {
      case Proof.None() -> said(hello, Role.ADMIN, "");
      case Proof.Refused(String why) -> throw new PosixException(Errno.EACCES, why);
      case Proof.Certified(Subject subject) -> {
        if (!hello.getFrom().isEmpty() && !subject.isNode(hello.getFrom())) {
          throw new PosixException(
              Errno.EACCES,
              "the certificate of %s does not match the claimed node name".formatted(subject));
        }
        Role role = subject.role() == Role.NODE ? Role.ADMIN : subject.role();
        yield role == Role.GUEST ? guest(hello) : said(hello, role, subject.name());
      }
    };
  }

  private static Caller guest(Hello hello) throws PosixException {
    if (hello.getToken().isEmpty()) {
      throw new PosixException(
          Errno.EACCES,
          "a guest needs a token: set SANDSTORE_TOKEN" + " to the output of 'sandstore token add'");
    }
    return new Guest(hello.getToken(), hello.getOperator());
  }

  private static Caller said(Hello hello, Role role, String name) {
    if (!hello.getFrom().isEmpty()) {
      return new Node(hello.getFrom());
    }
    boolean operates = role == Role.ADMIN || role == Role.OPERATOR;
    return hello.getOperator() && operates ? new Operator(role, name) : new Client(role, name);
  }

  /** For people. */
  default String who() {
    return name().isEmpty() ? "a client" : "%s '%s'".formatted(role().word(), name());
  }
}
