package io.sandstore.host.jvm;

import io.sandstore.host.Logs;
import java.io.IOException;
import java.nio.file.Path;
import java.security.cert.X509CRL;
import java.security.cert.X509Certificate;
import java.util.List;
import java.util.Optional;
import java.util.function.LongSupplier;
import org.slf4j.Logger;

/**
 * Follows a process's {@code crl.pem}, whatever the state of its other files. If the file is
 * removed or becomes unusable, the last good list stays in force. Thread-safe.
 */
final class RevocationList {

  private static final Logger log = Logs.of(RevocationList.class);

  private final Path file;
  private final ReloadingFiles<List<X509CRL>> lists;
  private volatile String problem = "";

  /**
   * @throws IOException if the file exists and is unusable
   */
  RevocationList(Path file, LongSupplier nanos) throws IOException {
    this.file = file;
    this.lists = new ReloadingFiles<>(new Source(), 1, nanos);
  }

  boolean contains(X509Certificate certificate) {
    return lists.current().stream().anyMatch(list -> list.isRevoked(certificate));
  }

  /** Returns why the file is not the list in force, if it is not. */
  Optional<String> warning() {
    var _ = lists.current();
    return Optional.of(problem).filter(text -> !text.isEmpty());
  }

  private final class Source implements ReloadingFiles.Source<List<X509CRL>> {
    @Override
    public List<Path> files() {
      return List.of(file);
    }

    @Override
    public List<X509CRL> load(Optional<List<X509CRL>> previous) throws IOException {
      List<X509CRL> loaded = Certificates.revoked(file);
      if (loaded.isEmpty() && !previous.orElse(loaded).isEmpty()) {
        throw new IOException(file + " was removed");
      }
      problem = "";
      return loaded;
    }

    @Override
    public void rejected(IOException reason) {
      problem = "the previous revocation list stays in force: " + reason.getMessage();
      log.warn("{}", problem);
    }
  }
}
