package io.sandstore.namespace.internal.command;

import io.sandstore.namespace.internal.auth.Callers;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.state.Access;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.Tree;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.wire.Location;
import io.sandstore.wire.MutateOrBuilder;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/**
 * Forecasts what one command adds to the quotas of projects and users. It only decides how much is
 * evicted and which reservations are recalled beforehand; {@code QuotaDemand} enforces the limits.
 */
public final class QuotaForecast {
  public record Growth(int project, int uid, long bytes, long files) {}

  final Access caller;
  private final Tree tree;
  private final List<Growth> all;

  private QuotaForecast(Tree tree, Access caller, List<Growth> all) {
    this.tree = tree;
    this.caller = caller;
    this.all = all;
  }

  static List<Growth> collect(
      NamespaceState state, MutateOrBuilder request, Consumer<QuotaForecast> command) {
    List<Growth> all = new ArrayList<>();
    try {
      Access caller = Callers.identify(state, request.hasCredentials(), request.getCredentials());
      command.accept(new QuotaForecast(state.tree, caller, all));
    } catch (Refused refused) {
      // The rest is rejected as well, or depends on an earlier step.
    }
    return all;
  }

  void named(Location location, long bytes) {
    Tree.Place place = tree.resolve(location, false, caller);
    long replaced = place.inode().map(Inode::size).orElse(0L);
    added(place.directory(), Math.max(0, bytes - replaced), place.inode().isEmpty() ? 1 : 0);
  }

  /** Adds an open file that gets a name, unless it already counts toward that project. */
  void moved(long inode, Location to) {
    Inode file = tree.open(inode);
    if (tree.resolve(to, false, caller).directory().project() != file.project()) {
      named(to, file.size());
    }
  }

  void unnamed(Location directory) {
    added(tree.find(directory, true, caller), 0, 1);
  }

  private void added(Inode directory, long bytes, long files) {
    caller.requireAdd(directory);
    all.add(new Growth(directory.project(), Callers.ids(caller).uid(), bytes, files));
  }

  /** Adds a write up to an offset, which for an append is relative to the end of the file. */
  void extended(long inode, long end, boolean append) {
    Inode file = tree.open(inode);
    long bytes = Math.max(0, append ? end : end - file.size());
    all.add(new Growth(file.project(), file.uid(), bytes, 0));
  }
}
