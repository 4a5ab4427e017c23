package io.sandstore.cli.internal.connection;

import io.sandstore.cli.internal.connection.Context.Setting;
import io.sandstore.devcluster.LocalCluster;
import io.sandstore.host.jvm.Certificates;
import io.sandstore.rpc.Addresses;
import io.sandstore.rpc.internal.ErrorText;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.cert.X509Certificate;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Chooses between the local cluster and the current context, for a command that names no cluster. A
 * context that the user has chosen wins. Otherwise any sign of a local cluster does, so that
 * creating a context does not redirect a script.
 *
 * @param environment the process's variables
 * @param directories where {@code make up} keeps its cluster, in order of preference
 * @param addresses the local cluster's addresses
 */
public record DefaultCluster(
    Map<String, String> environment, List<Path> directories, List<String> addresses) {

  static final String SEEDS_VARIABLE = "SANDSTORE_SEEDS";
  static final String CONTEXT_VARIABLE = "SANDSTORE_CONTEXT";

  private static final Path LOCAL = Path.of(".cluster");

  /** Returns the choices of this process: {@code .cluster} here, or in its checkout. */
  public static DefaultCluster ofProcess() {
    Path checkout = Path.of(System.getProperty("sandstore.checkout", ""));
    return new DefaultCluster(
        System.getenv(),
        List.of(LOCAL, checkout.resolve(LOCAL)),
        Addresses.split(LocalCluster.SEEDS));
  }

  /** Returns a variable's value, or an empty string. */
  String variable(String name) {
    return environment.getOrDefault(name, "").strip();
  }

  /** Returns the directory of the local cluster, whether or not it is running. */
  Optional<Path> directory() {
    return directories.stream().filter(Files::isDirectory).findFirst();
  }

  private boolean isListening() {
    return addresses.stream().anyMatch(Reachability::accepts);
  }

  /**
   * Returns the current context, unless the command is meant for the local cluster.
   *
   * @param certificates the directory that the user has named, or an empty string
   */
  Optional<Context> currentContext(String certificates) {
    Optional<ContextFile> file = ContextFile.of(environment).filter(f -> Files.exists(f.path()));
    if (file.isEmpty()) {
      return Optional.empty();
    }
    Contexts contexts = read(file.get());
    if (contexts.isChosen()) {
      return Optional.of(contexts.require(contexts.current()));
    } else if (contexts.current().isEmpty() || localCluster().isPresent()) {
      return Optional.empty();
    }
    Context current = contexts.require(contexts.current());
    // Another cluster's certificate belongs to a local cluster in another directory.
    boolean applies =
        certificates.isEmpty()
            || certificates(current)
                .filter(own -> !Collections.disjoint(cas(own), cas(Path.of(certificates))))
                .isPresent();
    return applies ? Optional.of(current) : Optional.empty();
  }

  /** Returns the context that an option or a variable names. */
  Context context(String name) {
    return read(ContextFile.require(environment)).require(name);
  }

  Optional<Path> certificates(Context context) {
    return ContextFile.require(environment).resolve(context, Setting.CERTS);
  }

  private static Contexts read(ContextFile file) {
    try {
      return file.read();
    } catch (IOException e) {
      throw new IllegalArgumentException(
          "cannot read the context file %s: %s".formatted(file.path(), ErrorText.of(e)), e);
    }
  }

  private static List<X509Certificate> cas(Path directory) {
    try {
      return Certificates.read(Certificates.file(directory, Certificates.AUTHORITIES));
    } catch (IOException _) {
      return List.of(); // Connecting reports the file.
    }
  }

  /** Names the variable that takes precedence over the current context, if one is set. */
  public Optional<String> overridingVariable() {
    return Stream.of(SEEDS_VARIABLE, CONTEXT_VARIABLE)
        .filter(name -> !variable(name).isEmpty())
        .findFirst();
  }

  /** Describes the local cluster, if there is a sign of one. */
  public Optional<String> localCluster() {
    return directory()
        .map(path -> "the local cluster in " + path)
        .or(() -> Optional.of("the local cluster").filter(_ -> isListening()));
  }

  /** Returns the name of the context that the user has chosen over a local cluster. */
  public Optional<String> chosenName() {
    return readQuietly().filter(Contexts::isChosen).map(Contexts::current);
  }

  /** Explains why nothing responds at the local addresses, and how to get a cluster. */
  String absence() {
    String current = readQuietly().map(Contexts::current).orElse("");
    String start = "start one with 'make up' or 'sandstore cluster up'";
    Optional<Path> directory = directory();
    if (directory.isPresent()) {
      return "the local cluster in %s is not running: start it with 'sandstore cluster up --dir %s'%s"
          .formatted(
              directory.get(),
              directory.get(),
              current.isEmpty() ? "" : ", or pass --context " + current);
    }
    if (!current.isEmpty()) {
      return "no local cluster is running, and the certificate is not from the CA of context '%s': %s, or unset %s and omit --certs"
          .formatted(current, start, Certificates.VARIABLE);
    }
    return "no cluster is configured or running: %s, or name one with 'sandstore context add'"
        .formatted(start);
  }

  private Optional<Contexts> readQuietly() {
    try {
      return ContextFile.of(environment).map(DefaultCluster::read);
    } catch (IllegalArgumentException _) {
      return Optional.empty(); // The command does not depend on the file.
    }
  }
}
