package io.sandstore.cli.internal.serve;

import io.sandstore.cli.internal.output.Output;
import io.sandstore.client.SandstoreClient;
import io.sandstore.host.internal.Digests;
import io.sandstore.host.internal.MountEntry;
import io.sandstore.host.jvm.StateDirectory;
import io.sandstore.mount.internal.nfs.SystemMounts;
import io.sandstore.rpc.UntrustedException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HexFormat;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Explains a mount that its cluster no longer serves, since programs get only an errno. The mount's
 * process logs the cause and the remedy, and leaves them in a file for this user's other commands.
 */
public final class BrokenMounts {

  /** Follows the mount point in a file. No path contains it. */
  private static final char SEPARATOR = 0;

  private BrokenMounts() {}

  /** Keeps the diagnosis of the mount that this process serves up to date. */
  static void watch(SandstoreClient client, Path point) {
    publish(point, Optional.empty());
    client.onRejection(rejection -> publish(point, rejection.map(e -> diagnose(point, e))));
  }

  /** Prints a warning for each broken mount. Accesses neither the mounts nor a cluster. */
  public static void warn() {
    all().values().forEach(Output::warn);
  }

  /** Fails if a broken mount occupies this mount point, and otherwise warns of any others. */
  static void checkBeforeMounting(Path point) throws IOException {
    String diagnosis = all().get(point);
    if (diagnosis != null) {
      throw new IOException(diagnosis);
    }
    warn();
  }

  private static String diagnose(Path point, IOException rejection) {
    String remedy = "run 'sandstore umount --force %s' and mount it again".formatted(point);
    return "the mount on %s does not work: ".formatted(point)
        + (rejection instanceof UntrustedException
            ? "it and the nodes reject each other's certificates, as after a new deploy with a new certificate authority (%s); %s with the cluster's current certificates"
                .formatted(rejection.getMessage(), remedy)
            : "its cluster was replaced by a new one with another cluster ID, as after a new deploy; "
                + remedy);
  }

  private static void publish(Path point, Optional<String> diagnosis) {
    Logger log = LoggerFactory.getLogger(BrokenMounts.class);
    Path file = directory().resolve(HexFormat.of().formatHex(Digests.sha256(point.toString())));
    try {
      if (diagnosis.isPresent()) {
        log.error("{}", diagnosis.get());
        Files.createDirectories(directory());
        Files.writeString(file, point.toString() + SEPARATOR + diagnosis.get());
      } else if (Files.exists(file)) {
        Files.delete(file);
      }
    } catch (IOException e) {
      log.warn("cannot update {} for 'sandstore status': {}", file, e.toString());
    }
  }

  /** Returns the diagnoses of the mounts that still exist. */
  private static Map<Path, String> all() {
    Map<Path, String> diagnoses = new TreeMap<>();
    try (Stream<Path> files = Files.list(directory())) {
      files.forEach(file -> read(file, diagnoses));
    } catch (IOException _) {
      // No mount of this user was ever broken.
    }
    return diagnoses;
  }

  private static void read(Path file, Map<Path, String> diagnoses) {
    try {
      String text = Files.readString(file);
      int end = text.indexOf(SEPARATOR);
      Path point = Path.of(text.substring(0, Math.max(0, end)));
      if (isMounted(point)) {
        diagnoses.put(point, text.substring(end + 1));
      }
    } catch (IOException _) {
      // The mount has just recovered.
    }
  }

  private static boolean isMounted(Path point) throws IOException {
    SystemMounts system = SystemMounts.current();
    return system.isMounted(point)
        || (system == SystemMounts.LINUX
            && MountEntry.atRealPath(point.toString()).filter(MountEntry::isSandstore).isPresent());
  }

  private static Path directory() {
    return StateDirectory.resolve("broken-mounts");
  }
}
