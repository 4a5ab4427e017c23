package io.sandstore.chaos.mixed;

import java.util.List;

/** An identity with its own certificate and S3 key. Its gid equals its uid. */
enum Actor {
  ADMIN("client", 0),
  ANN("ann", 2001),
  BOB("bob", 2002);

  static final List<Actor> ALL = List.of(values());
  static final List<Actor> USERS = List.of(ANN, BOB);

  final String account;
  final int uid;

  Actor(String account, int uid) {
    this.account = account;
    this.uid = uid;
  }
}
