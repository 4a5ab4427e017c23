package io.sandstore.testkit;

import io.sandstore.host.internal.Platform;
import java.util.ArrayList;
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
    List<String> options =
        new ArrayList<>(
            List.of("-XX:FreqInlineSize=50", "-XX:MaxInlineLevel=5", "-XX:InlineSmallCode=800"));
    if (Platform.usesLinuxInterfaces()) {
      options.add("-XX:+UseTransparentHugePages");
    }
    return options;
  }
}
