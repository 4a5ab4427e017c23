package io.sandstore.devcluster;

import io.sandstore.devcluster.internal.JvmOptions;
import java.util.List;
import org.jspecify.annotations.NullMarked;

/**
 * The JVM options that speed up nodes, mounts and gateways; docs/internals/profiling.md has the
 * reasons.
 */
@NullMarked
public final class JvmTuning {

  private JvmTuning() {}

  /** Returns the options for this operating system. */
  public static List<String> options() {
    return JvmOptions.longLived();
  }
}
