package io.sandstore.rocksdb;

import java.io.IOException;
import java.io.InputStream;
import java.net.URISyntaxException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;
import org.rocksdb.NativeLibraryLoader;
import org.rocksdb.RocksDB;
import org.rocksdb.util.Environment;

/** Loads RocksDB's native library, if possible without unpacking its 17 MB at every start. */
final class NativeLibrary {
  private NativeLibrary() {}

  /** Unpacks the library for this platform. The build runs this. */
  public static void main(String[] args) throws IOException, URISyntaxException {
    String packed = "/" + Environment.getJniLibraryFileName("rocksdb");
    try (InputStream in = RocksDB.class.getResourceAsStream(packed)) {
      if (in != null) {
        Files.createDirectories(directory());
        // The name under which RocksDB looks for it in a given directory.
        Path file = directory().resolve(Environment.getJniLibraryFileName("rocksdbjni"));
        Files.copy(in, file, StandardCopyOption.REPLACE_EXISTING);
      }
    }
  }

  /** Returns a sibling of the directory of jars, named after RocksDB's jar and so its version. */
  private static Path directory() throws URISyntaxException {
    Path jar = Path.of(RocksDB.class.getProtectionDomain().getCodeSource().getLocation().toURI());
    return jar.resolveSibling("../" + jar.getFileName() + ".native").normalize();
  }

  @SuppressWarnings("restricted")
  static synchronized void load() throws IOException {
    try {
      RocksDB.loadLibrary(List.of(directory().toString()));
    } catch (UnsatisfiedLinkError | URISyntaxException | RuntimeException notUnpacked) {
      try {
        System.loadLibrary(Environment.getJniLibraryName("rocksdb"));
      } catch (UnsatisfiedLinkError notInstalled) {
        loadFromJar(notUnpacked);
      }
      RocksDB.loadLibrary();
    }
  }

  /** RocksDB's own loader would leave its copy in the temporary directory after every kill. */
  private static void loadFromJar(Throwable notUnpacked) throws IOException {
    Path directory = Files.createTempDirectory("sandstore-rocksdb");
    try {
      NativeLibraryLoader.getInstance().loadLibrary(directory.toString());
    } catch (UnsatisfiedLinkError | RuntimeException e) {
      throw new IOException(
          "cannot load RocksDB from its installation (%s), or from the temporary directory, which must allow programs (%s)"
              .formatted(notUnpacked.getMessage(), e.getMessage()),
          e);
    } finally {
      Checkpoints.delete(directory);
    }
  }
}
