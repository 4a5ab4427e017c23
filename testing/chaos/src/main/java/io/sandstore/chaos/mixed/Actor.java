package io.sandstore.chaos.mixed;

import java.util.List;

/** An identity with its own certificate and S3 key. Its gid equals its uid. */
enum Actor {
  ADMIN("client", 0),
  ANN("ann", 2001),
  BOB("bob", 2002),
  /** Has the role {@code reader}, and exists only on a {@link Desk}. */
  READER("rita", 2003);

  static final List<Actor> ALL = List.of(ADMIN, ANN, BOB);
  static final List<Actor> USERS = List.of(ANN, BOB);

  final String account;
  final int uid;

  Actor(String account, int uid) {
    this.account = account;
    this.uid = uid;
  }
}
