package io.sandstore.namespace.internal.command;

import io.sandstore.namespace.internal.command.QuotaForecast.Growth;
import io.sandstore.namespace.internal.effect.WriteBackQuotas;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.Usage;
import io.sandstore.wire.CopyRange;
import io.sandstore.wire.Mutate;
import io.sandstore.wire.QuotaRecord;
import io.sandstore.wire.QuotaReservation;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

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

  /** Includes a copied range, which {@code cp} creates, but for which nothing is evicted. */
  private static List<Growth> forecast(NamespaceState state, Mutate request) {
    Operation<?> operation = Operations.of(request.getCommand());
    if (!request.getCommand().hasCopyRange()) {
      return operation.quotaGrowth(state, request);
    }
    CopyRange op = request.getCommand().getCopyRange();
    return QuotaForecast.collect(
        state,
        request,
        quotas -> {
          operation.forecastInScope(quotas, 0);
          long available = state.tree.open(op.getSource()).size() - op.getSourceOffset();
          long end = op.getTargetOffset() + Math.min(available, op.getLength());
          quotas.extended(op.getTarget(), end, false);
        });
  }
}
