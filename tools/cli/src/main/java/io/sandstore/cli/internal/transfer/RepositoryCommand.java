package io.sandstore.cli.internal.transfer;

import io.sandstore.backup.BackupPlace;
import io.sandstore.backup.EncryptedPlace;
import io.sandstore.backup.WaitingPlace;
import io.sandstore.cli.internal.connection.Quantity;
import io.sandstore.host.jvm.JvmClock;
import io.sandstore.text.Escapes;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** A command that opens a backup repository, which may be encrypted. */
abstract class RepositoryCommand extends BackupPlaces {

  @Option(
      names = "--key-file",
      paramLabel = "FILE",
      description =
          "32 random bytes that encrypt everything in PLACE; a lost key loses every backup")
  @Nullable Path keyFile;

  @Option(
      names = "--outage-wait",
      paramLabel = "SECONDS",
      description =
          "how long to wait if the cluster or an S3 store stops responding midway; 0 does not "
              + "wait (default: ${DEFAULT-VALUE})")
  int outageSeconds = 86_400;

  Duration outageLimit() {
    Quantity.inRange("--outage-wait", outageSeconds, 0, Integer.MAX_VALUE);
    return Duration.ofSeconds(outageSeconds);
  }

  static void notice(String message) {
    System.err.println(Escapes.value(message));
  }

  /**
   * @param writes the command adds a backup
   */
  BackupPlace repository(String text, boolean writes) throws IOException {
    BackupPlace place =
        new WaitingPlace(place(text), new JvmClock(), outageLimit(), RepositoryCommand::notice);
    BackupPlace opened = keyFile == null ? place : EncryptedPlace.open(place, readKey(keyFile));
    if (!EncryptedPlace.hasEncryptedFiles(place)) {
      if (writes && keyFile != null) {
        warn(
            "%s is now encrypted; keep a copy of %s elsewhere, since nothing restores without it"
                .formatted(text, keyFile));
      }
    } else if (EncryptedPlace.hasPlaintextFiles(place)) {
      warn(
          "%s has both encrypted and plaintext backups; %s --key-file, the %s ones are ignored"
              .formatted(
                  text,
                  keyFile == null ? "without" : "with",
                  keyFile == null ? "encrypted" : "plaintext"));
    }
    return opened;
  }

  private static byte[] readKey(Path file) throws IOException {
    try (InputStream in = Files.newInputStream(file)) {
      byte[] key = in.readNBytes(EncryptedPlace.KEY_BYTES + 1);
      if (key.length != EncryptedPlace.KEY_BYTES) {
        throw new IllegalArgumentException(
            ("--key-file %s has %s bytes, and must have exactly 32; create a new key with"
                    + " 'head -c 32 /dev/urandom'")
                .formatted(
                    file, key.length < EncryptedPlace.KEY_BYTES ? key.length : "more than 32"));
      }
      return key;
    }
  }
}
