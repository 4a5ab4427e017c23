package io.sandstore.cli.internal.admin;

import com.sun.management.HotSpotDiagnosticMXBean;
import io.sandstore.config.NodeConfig;
import io.sandstore.devcluster.NodeMemory;
import io.sandstore.text.Escapes;
import io.sandstore.wire.NodeSetting;
import java.lang.management.ManagementFactory;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** Lists every setting of the node in this process, including those that have their default. */
final class EffectiveSettings {

  private EffectiveSettings() {}

  /**
   * Returns the settings in the order of {@code node --variables}, followed by the JVM's heap size.
   *
   * @param given the environment and file that {@code config} was parsed from
   */
  static List<NodeSetting> of(NodeConfig config, Map<String, String> given) {
    List<NodeSetting> all = new ArrayList<>();
    for (NodeConfig.Key key : NodeConfig.keys(config.profile())) {
      String value = given.getOrDefault(key.name(), "").strip();
      all.add(setting(key.name(), value.isEmpty() ? key.standard() : value, key.standard()));
    }
    all.add(setting(NodeMemory.HEAP, heapMebibytes() + "MiB", ""));
    return all;
  }

  /** Returns {@code NAME=VALUE}, with control characters escaped. */
  static String line(NodeSetting setting) {
    return Escapes.value(setting.getName() + "=" + setting.getValue());
  }

  private static NodeSetting setting(String name, String value, String standard) {
    return NodeSetting.newBuilder().setName(name).setValue(value).setDefaultValue(standard).build();
  }

  /** Reads -Xmx itself, because {@link Runtime#maxMemory} omits a survivor space. */
  private static long heapMebibytes() {
    var options = ManagementFactory.getPlatformMXBean(HotSpotDiagnosticMXBean.class);
    return Long.parseLong(options.getVMOption("MaxHeapSize").getValue()) >> 20;
  }
}
