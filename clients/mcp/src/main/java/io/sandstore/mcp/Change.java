package io.sandstore.mcp;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.sandstore.host.internal.IoCall;
import io.sandstore.host.internal.IoTask;
import java.util.Optional;

/** The effect that a tool call would have on the current state. Creating one changes nothing. */
sealed interface Change {

  /** A change that loses nothing. Its action must fail rather than replace anything. */
  record Additive(IoTask action) implements Change {}

  /**
   * A change that needs a plan.
   *
   * @param state identifies the resolved paths and the versions that the change depends on
   * @param scope where to take the automatic snapshot; empty if none could undo the change
   */
  record Destructive(
      String state, IoCall<ObjectNode> preview, Optional<AutoSnapshots.Scope> scope, IoTask action)
      implements Change {}

  static ObjectNode summary(String text) {
    return Json.object().put("summary", Json.clip(text));
  }

  static ObjectNode done() {
    return Json.object().put("status", "done");
  }
}
