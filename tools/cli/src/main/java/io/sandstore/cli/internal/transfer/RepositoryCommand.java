package io.sandstore.cli.internal.transfer;

import io.sandstore.backup.BackupPlace;
import io.sandstore.backup.EncryptedPlace;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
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

  /**
   * @param writes the command adds a backup
   */
  BackupPlace repository(String text, boolean writes) throws IOException {
    BackupPlace place = place(text);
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
