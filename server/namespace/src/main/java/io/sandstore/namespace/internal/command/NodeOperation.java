package io.sandstore.namespace.internal.command;

import io.sandstore.namespace.internal.auth.Confined;
import io.sandstore.wire.Command;

/** A command that nodes propose by themselves, and never on behalf of a client. */
abstract class NodeOperation<T> extends Operation<T> {
  NodeOperation(Command command, T op, Charge cost, Trait... traits) {
    super(command, op, NODES, cost, traits);
  }

  @Override
  public void checkScope(Confined user) {
    throw Confined.notForUsers();
  }

  /** A command that neither grows the state nor changes a file that has a name. */
  abstract static class Bookkeeping<T> extends NodeOperation<T> {
    Bookkeeping(Command command, T op) {
      super(command, op, FREES);
    }

    @Override
    void footprint(CommandFootprint footprint) {}
  }
}
