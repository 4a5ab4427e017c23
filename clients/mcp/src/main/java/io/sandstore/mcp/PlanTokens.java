package io.sandstore.mcp;

import io.sandstore.rpc.PosixException;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.UUID;
import java.util.function.LongSupplier;

/** Issues and redeems the single-use tokens of plans. Not thread-safe. */
final class PlanTokens {
  /** A further plan replaces the oldest one. */
  static final int PLANS_MAX = 256;

  private record Plan(String call, String state, long issuedNanos) {}

  private final LinkedHashMap<String, Plan> plans = new LinkedHashMap<>();
  private final Duration ttl;
  private final LongSupplier nanos;

  PlanTokens(Duration ttl, LongSupplier nanos) {
    this.ttl = ttl;
    this.nanos = nanos;
  }

  Duration ttl() {
    return ttl;
  }

  String issue(String call, String state) {
    if (plans.size() == PLANS_MAX) {
      plans.pollFirstEntry();
    }
    String token = "plan-" + UUID.randomUUID();
    plans.put(token, new Plan(call, state, nanos.getAsLong()));
    return token;
  }

  /** Returns the state that a plan saw. The token is spent even if this fails. */
  String redeem(String token, String call) throws PosixException {
    Plan plan = plans.remove(token);
    if (plan == null) {
      throw rejected("is unknown or was already used");
    }
    if (nanos.getAsLong() - plan.issuedNanos() >= ttl.toNanos()) {
      throw rejected("expired after " + ttl.toSeconds() + " s");
    }
    if (!plan.call().equals(call)) {
      throw rejected("was issued for another tool or other arguments");
    }
    return plan.state();
  }

  private static PosixException rejected(String reason) {
    return Arguments.invalid("the token " + reason + ": call again without it for a new plan");
  }
}
