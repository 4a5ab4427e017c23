package io.sandstore.csi;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sandstore.text.Units;
import io.sandstore.wire.csi.VolumeCapability;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeSet;

/** Validates request fields. Every failure is INVALID_ARGUMENT. */
final class Arguments {
  /** The prefix of the keys that the kubelet and the sidecars add. */
  static final String KUBERNETES_PREFIX = "csi.storage.k8s.io/";

  private static final int PATH_BYTES_MAX = 1024;

  private Arguments() {}

  static String required(String field, String value) {
    if (value.isEmpty()) {
      throw Errors.invalid("%s is required", field);
    }
    return value;
  }

  static Path targetPath(String text) {
    if (!text.startsWith("/")
        || text.contains("\0")
        || text.getBytes(UTF_8).length > PATH_BYTES_MAX
        || Path.of(text).getNameCount() == 0
        || !Path.of(text).normalize().equals(Path.of(text))) {
      throw Errors.invalid(
          "invalid target path %s: expected an absolute, normalized path of at most %d bytes",
          Errors.quote(text), PATH_BYTES_MAX);
    }
    return Path.of(text);
  }

  static void requireKnownKeys(Map<String, String> values, List<String> known) {
    for (String key : values.keySet()) {
      if (!known.contains(key) && !key.startsWith(KUBERNETES_PREFIX)) {
        throw Errors.invalid(
            "unknown parameter %s: the supported ones are %s", Errors.quote(key), known);
      }
    }
  }

  /** Returns a value from 1 to {@code max}. Zero is rejected because it would mean no quota. */
  static long limit(Map<String, String> values, String key, Units units, long fallback, long max) {
    String text = values.get(key);
    try {
      return text == null ? Math.min(fallback, max) : units.parse(key, text, 1, max);
    } catch (IllegalArgumentException e) {
      throw Errors.invalid(
          "%s must be from 1 to %d, not %s", key, max, Errors.quote(String.valueOf(text)));
    }
  }

  static void requireSupported(List<VolumeCapability> capabilities) {
    Optional<String> reason = whyUnsupported(capabilities);
    if (reason.isPresent()) {
      throw Errors.invalid("%s", reason.get());
    }
  }

  static Optional<String> whyUnsupported(List<VolumeCapability> capabilities) {
    if (capabilities.isEmpty()) {
      throw Errors.invalid("a volume capability is required");
    }
    for (VolumeCapability capability : capabilities) {
      if (!capability.hasMount()) {
        return Optional.of("only the volume mode Filesystem is supported");
      }
      VolumeCapability.Mode mode = capability.getAccessMode().getMode();
      if (mode == VolumeCapability.Mode.UNKNOWN || mode == VolumeCapability.Mode.UNRECOGNIZED) {
        return Optional.of("the access mode is missing or unsupported");
      }
      // Mount options may contain secrets, so the message omits them.
      if (!MountOptions.ACCEPTED.containsAll(capability.getMount().getMountFlagsList())) {
        return Optional.of(
            "unsupported mount option: use only " + new TreeSet<>(MountOptions.ACCEPTED));
      }
    }
    return Optional.empty();
  }
}
