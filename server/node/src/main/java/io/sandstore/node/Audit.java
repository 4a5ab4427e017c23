package io.sandstore.node;

import io.sandstore.node.internal.auth.AuditLog;
import io.sandstore.rpc.Caller;

/** Adds events to the audit log, which records changes and denied requests. */
public final class Audit {

  /** Name of the logger, which is off unless a consumer of the events enables it. */
  public static final String LOGGER = AuditLog.LOGGER;

  private Audit() {}

  /** Records that an unauthenticated peer was rejected. */
  public static void stranger(String from, String why) {
    AuditLog.stranger(from, why);
  }

  /** Records a change that was requested outside the RPC protocol. */
  public static void changed(Caller caller, String from, String what, String outcome) {
    AuditLog.changed(caller, from, what, outcome);
  }
}
