package io.sandstore.namespace.internal.command;

import io.sandstore.namespace.internal.auth.Callers;
import io.sandstore.namespace.internal.command.QuotaForecast.Growth;
import io.sandstore.namespace.internal.effect.ProjectWalk;
import io.sandstore.namespace.internal.effect.WriteBackQuotas;
import io.sandstore.namespace.internal.state.Access;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.Tree;
import io.sandstore.namespace.internal.state.Usage;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Limits;
import io.sandstore.wire.CloneTree;
import io.sandstore.wire.Command;
import io.sandstore.wire.ContinueClone;
import io.sandstore.wire.CopyRange;
import io.sandstore.wire.Exchange;
import io.sandstore.wire.Location;
import io.sandstore.wire.Mutate;
import io.sandstore.wire.QuotaRecord;
import io.sandstore.wire.QuotaReservation;
import io.sandstore.wire.UnnamedTree;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;

/** Finds the quota reservations that the primary recalls before it proposes a command. */
public final class ReservationConflicts {
  private ReservationConflicts() {}

  /** Returns the sessions whose reservations could make a quota reject a request. */
  public static Set<Long> sessions(NamespaceState state, Mutate request) {
    Collection<QuotaReservation> rows = state.quotas.reservations.rows.live.values();
    if (rows.isEmpty() || request.getCommand().getCompound().getReserved()) {
      return Set.of();
    }
    Map<QuotaRecord, Growth> sums = new HashMap<>();
    for (Growth growth : forecast(state, request)) {
      if (growth.bytes() > 0 || growth.files() > 0) {
        for (QuotaRecord quota : state.quotas.limits(growth.project(), growth.uid())) {
          sums.merge(quota, growth, ReservationConflicts::sum);
        }
      }
    }
    Set<Long> sessions = new HashSet<>();
    sums.forEach(
        (quota, sum) -> {
          if (new WriteBackQuotas(state).isCrowded(quota, sum.bytes(), sum.files())) {
            rows.stream()
                .filter(row -> row.getQuotasList().contains(quota.getId()))
                .forEach(row -> sessions.add(row.getSession()));
          }
        });
    return sessions;
  }

  private static Growth sum(Growth one, Growth other) {
    long bytes = Usage.saturate(one.bytes() + other.bytes());
    return new Growth(one.project(), one.uid(), bytes, one.files() + other.files());
  }

  /** Includes the commands that copy or move existing data, for which nothing is evicted. */
  private static List<Growth> forecast(NamespaceState state, Mutate request) {
    Command command = request.getCommand();
    List<Growth> arriving = new ArrayList<>();
    List<Growth> written =
        QuotaForecast.collect(
            state,
            request,
            quotas -> {
              Operations.of(command).forecastInScope(quotas, 0);
              if (command.hasCopyRange()) {
                CopyRange op = command.getCopyRange();
                long available = state.tree.open(op.getSource()).size() - op.getSourceOffset();
                long end = op.getTargetOffset() + Math.min(available, op.getLength());
                quotas.extended(op.getTarget(), end, false);
              }
              arriving.addAll(new Arriving(state, quotas.caller).of(command));
            });
    arriving.addAll(written);
    return arriving;
  }

  /** Forecasts the files and trees that enter a quota. A tree may need all of its space. */
  private record Arriving(NamespaceState state, Access caller) {
    List<Growth> of(Command command) {
      return switch (command.getOpCase()) {
        case CLONE_TREE ->
            cloned(command.getCloneTree(), place(command.getCloneTree().getTarget()).directory());
        case CONTINUE_CLONE -> continued(command.getContinueClone());
        case RESTORE_SNAPSHOT -> replaced(command.getRestoreSnapshot().getDirectory());
        case PROMOTE_CLONE -> replaced(command.getPromoteClone().getSource());
        case RENAME -> moved(command.getRename().getFrom(), command.getRename().getTo());
        case EXCHANGE -> {
          Exchange op = command.getExchange();
          yield Stream.of(
                  moved(op.getFirst(), op.getSecond()), moved(op.getSecond(), op.getFirst()))
              .flatMap(List::stream)
              .toList();
        }
        default -> List.of();
      };
    }

    private Tree.Place place(Location location) {
      return state.tree.resolve(location, false, caller);
    }

    private List<Growth> cloned(CloneTree op, Inode parent) {
      return tree(parent, op.hasUid() && caller.isRoot() ? op.getUid() : Callers.ids(caller).uid());
    }

    private List<Growth> continued(ContinueClone op) {
      UnnamedTree clone = state.tree.unnamed.records.get(op.getRoot());
      return clone == null || op.hasTarget() || op.getAbandon()
          ? List.of()
          : cloned(clone.getClone().getRequest(), state.tree.open(clone.getClone().getParent()));
    }

    private List<Growth> replaced(Location directory) {
      Inode top = state.tree.find(directory, true, caller);
      return tree(top, top.uid());
    }

    private List<Growth> moved(Location from, Location to) {
      Inode moved = place(from).require();
      Inode target = place(to).directory();
      ProjectWalk projects = new ProjectWalk(state);
      if (projects.projectOf(place(from).directory()) == projects.projectOf(target)) {
        return List.of();
      }
      caller.requireAdd(target);
      return moved.isDirectory()
          ? tree(target, moved.uid())
          : List.of(new Growth(target.project(), moved.uid(), moved.size(), 1));
    }

    private List<Growth> tree(Inode directory, int uid) {
      caller.requireAdd(directory);
      return List.of(
          new Growth(directory.project(), uid, Limits.FILE_BYTES_MAX, Limits.FILE_BYTES_MAX));
    }
  }
}
