package io.sandstore.backup;

import io.sandstore.backup.internal.format.BackupFiles;
import io.sandstore.backup.internal.format.Bounds;
import io.sandstore.backup.internal.format.FileCipher;
import io.sandstore.collection.internal.LruMap;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.security.GeneralSecurityException;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Encrypts and authenticates every file of a repository. Names, sizes and times stay visible. The
 * folders have other names than those of a plaintext repository, so plaintext is never accepted. A
 * range that fails authentication is a {@link DamagedBackupException}. Thread-safe.
 */
public final class EncryptedPlace implements BackupPlace {

  /** The length of a key, which must be random. */
  public static final int KEY_BYTES = FileCipher.KEY_BYTES;

  private static final String PREFIX = "encrypted-";

  /** Every repository with files has some in one of these. */
  private static final List<String> FOLDERS =
      List.of(BackupFiles.TREES, BackupFiles.SPARE_TREES, BackupFiles.PAGES, BackupFiles.PACKS);

  /** The number of files in each folder that a key is tried on. */
  private static final int PROBES_MAX = 8;

  private static final int HEADERS_MAX = 256;

  private final BackupPlace place;
  private final FileCipher cipher;

  /** The encrypted sizes, which show where a file must end; -1 for a missing file. */
  private final Map<String, Long> sizes = new ConcurrentHashMap<>();

  private final LruMap<String, byte[]> headers = new LruMap<>(HEADERS_MAX);

  private EncryptedPlace(BackupPlace place, byte[] key) {
    this.place = place;
    this.cipher = new FileCipher(key);
  }

  /**
   * Opens an encrypted or an empty repository. It writes nothing.
   *
   * @throws PosixException EACCES if the key is wrong; EINVAL if the repository is not encrypted
   * @throws IllegalArgumentException unless the key has {@link #KEY_BYTES}
   */
  public static EncryptedPlace open(BackupPlace place, byte[] key) throws IOException {
    EncryptedPlace encrypted = new EncryptedPlace(place, key);
    if (hasEncryptedFiles(place)) {
      encrypted.requireRightKey();
    } else if (hasPlaintextFiles(place)) {
      throw new PosixException(
          Errno.EINVAL,
          "the backup repository is not encrypted: omit --key-file, or use a new location");
    }
    return encrypted;
  }

  /** Returns true if a location has files of an encrypted repository. */
  public static boolean hasEncryptedFiles(BackupPlace place) throws IOException {
    return hasFiles(place, PREFIX);
  }

  /** Returns true if a location has files of a plaintext repository. */
  public static boolean hasPlaintextFiles(BackupPlace place) throws IOException {
    return hasFiles(place, "");
  }

  private static boolean hasFiles(BackupPlace place, String prefix) throws IOException {
    for (String folder : FOLDERS) {
      if (!BackupFiles.list(place, prefix + folder).isEmpty()) {
        return true;
      }
    }
    return false;
  }

  /** Throws EACCES if a repository that was opened without a key is encrypted. */
  public static void requireNoKeyNeeded(BackupPlace place) throws IOException {
    if (!(place instanceof EncryptedPlace) && hasEncryptedFiles(place)) {
      throw new PosixException(
          Errno.EACCES, "the backup repository is encrypted: pass its key with --key-file");
    }
  }

  /** Any file proves the key, so no single corrupt file can make it look wrong. */
  private void requireRightKey() throws IOException {
    int tried = 0;
    for (String folder : FOLDERS) {
      for (String file :
          BackupFiles.list(this, folder).keySet().stream().limit(PROBES_MAX).toList()) {
        try {
          read(file, 0, 1);
          return;
        } catch (DamagedBackupException e) {
          tried++;
        }
      }
    }
    throw new PosixException(
        Errno.EACCES,
        ("wrong key for this backup repository: it decrypts none of the %d files that were tried;"
                + " pass the key file of the first backup")
            .formatted(tried));
  }

  @Override
  public NavigableMap<String, Long> list(String folder) throws IOException {
    NavigableMap<String, Long> files = new TreeMap<>();
    for (Map.Entry<String, Long> file : place.list(PREFIX + folder).entrySet()) {
      String name = file.getKey().substring(PREFIX.length());
      sizes.put(name, file.getValue());
      files.put(name, FileCipher.plainSize(file.getValue()));
    }
    return files;
  }

  @Override
  public void put(String name, byte[] bytes, int length) throws IOException {
    // A lock is only a name, and must fit on a full disk.
    boolean lock = length == 0 && BackupFiles.isIn(BackupFiles.LOCKS, name);
    byte[] encrypted = lock ? new byte[0] : cipher.encrypt(name, bytes, length);
    place.put(PREFIX + name, encrypted, encrypted.length);
    sizes.put(name, (long) encrypted.length);
  }

  @Override
  public boolean supportsDelete() {
    return place.supportsDelete();
  }

  @Override
  public void delete(String name) throws IOException {
    place.delete(PREFIX + name);
    sizes.remove(name);
    headers.remove(name);
  }

  @Override
  public byte[] read(String name, long offset, int length) throws IOException {
    long size = size(name);
    if (size < 0) {
      throw new DamagedBackupException(name, "is missing");
    }
    if (!Bounds.fits(offset, length, FileCipher.plainSize(size))) {
      throw new DamagedBackupException(name, "is truncated");
    }
    if (length == 0) {
      return new byte[0];
    }
    byte[] header = headers.get(name).orElse(null);
    if (header == null) {
      header = place.read(PREFIX + name, 0, FileCipher.HEADER_BYTES);
    }
    FileCipher.Span span = FileCipher.span(size, offset, length);
    byte[] segments = place.read(PREFIX + name, span.start(), span.length());
    try {
      byte[] plain = cipher.decrypt(name, size, header, segments, offset, length);
      headers.put(name, header);
      return plain;
    } catch (GeneralSecurityException e) {
      throw new DamagedBackupException(name, "fails authentication at offset " + offset);
    }
  }

  private long size(String name) throws IOException {
    if (!sizes.containsKey(name)) {
      list(name.substring(0, name.indexOf('/')));
    }
    return sizes.computeIfAbsent(name, _ -> -1L);
  }
}
