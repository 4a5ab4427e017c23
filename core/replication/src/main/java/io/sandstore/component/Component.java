package io.sandstore.component;

import java.util.List;
import java.util.Map;

/**
 * Describes a component, and is what {@link java.util.ServiceLoader} finds. Implement {@link
 * BlockMedium.Provider}, {@link BlockCodec.Provider}, {@link EvictionPolicy.Provider} or {@link
 * PlacementPolicy.Provider} in a public class whose constructor has no parameters and does no I/O.
 */
public interface Component {

  /**
   * A setting of a component. A profile sets it as {@code KEY.NAME = VALUE}, such as {@code
   * codec.level = 3}. Options may change between restarts and differ between nodes, so stored data
   * must be readable with any values. They are not secret: logs and manifests show them.
   *
   * @param name 1 to 32 characters from a-z, 0-9 and -, not starting with -
   * @param defaultValue the value if the profile sets none; it must pass {@link #check}
   * @param description one line for {@code sandstore profile show}
   */
  record Option(String name, String defaultValue, String description) {}

  /**
   * Returns the name that profiles use: 1 to 32 characters from a-z, 0-9 and -, not starting with
   * -. A profile that names a component is rejected if another of the same kind has that name.
   */
  String name();

  /** Returns one line for {@code sandstore profile show}. */
  String description();

  /** Returns the options that a profile may set. It is rejected if it sets any other. */
  default List<Option> options() {
    return List.of();
  }

  /**
   * Validates the options when a profile is read. Must not do I/O: it also runs on the machine that
   * deploys the cluster.
   *
   * @param options a value for each of {@link #options}, by name
   * @throws IllegalArgumentException with the option, its value and the allowed values
   */
  default void check(Map<String, String> options) {}
}
