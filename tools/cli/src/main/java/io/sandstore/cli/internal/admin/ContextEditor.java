package io.sandstore.cli.internal.admin;

import io.sandstore.cli.internal.connection.Context;
import io.sandstore.cli.internal.connection.Context.Setting;
import io.sandstore.cli.internal.connection.ContextFile;
import io.sandstore.cli.internal.connection.Contexts;
import io.sandstore.cli.internal.connection.DefaultCluster;
import io.sandstore.cli.internal.output.Output;
import io.sandstore.rpc.PosixException;
import io.sandstore.text.Escapes;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Applies the rules for adding and updating contexts, for {@code context} and {@code prepare}. */
final class ContextEditor {

  private final DefaultCluster defaults;
  private final ContextFile file;

  ContextEditor(DefaultCluster defaults) {
    this.defaults = defaults;
    this.file = ContextFile.require(defaults.environment());
  }

  ContextFile file() {
    return file;
  }

  /**
   * Adds a context, or updates the one with its name and source. It becomes current if none is.
   *
   * @param certificates files to store for it; empty if its settings name the directory
   * @param replace also overwrite a context from another source
   * @param use make it current in any case
   * @return the report for the user
   */
  String add(Context context, Map<String, byte[]> certificates, boolean replace, boolean use)
      throws IOException {
    String target = String.join(",", context.addresses());
    Contexts after =
        file.update(
            before -> {
              if (!replace) {
                requireReplaceable(before.find(context.name()), context);
              }
              Contexts added =
                  before.with(withCertificates(context, certificates).with(Setting.TARGET, target));
              boolean hasCurrent = before.find(before.current()).isPresent();
              if (use) {
                return added.withChosen(context.name());
              }
              return hasCurrent ? added : added.withCurrent(context.name());
            });
    if (after.isCurrent(context)) {
      warnIfOverridden(after);
      return "context %s at %s is the current context".formatted(context.name(), target);
    }
    return "context %s is at %s; the current context remains %s. To switch: sandstore context use %s"
        .formatted(context.name(), target, after.current(), context.name());
  }

  private static void requireReplaceable(Optional<Context> existing, Context context)
      throws PosixException {
    String source = context.get(Setting.SOURCE);
    if (existing.isPresent()
        && (source.isEmpty() || !source.equals(existing.get().get(Setting.SOURCE)))) {
      throw new PosixException(
          Errno.EEXIST,
          "context '%s' already exists: use 'sandstore context add' with another name, or with --replace"
              .formatted(context.name()));
    }
  }

  /** Stores certificates, and points the context to them. Call it while the file is locked. */
  private Context withCertificates(Context context, Map<String, byte[]> certificates)
      throws IOException {
    if (certificates.isEmpty()) {
      return context;
    }
    Path directory = file.storeCertificates(context.name(), certificates);
    Context result = context.with(Setting.CERTS, directory.toString());
    Path bundle = directory.resolve(ContextFile.S3_AUTHORITIES);
    return Files.exists(bundle) && context.get(Setting.S3_CA_BUNDLE).isEmpty()
        ? result.with(Setting.S3_CA_BUNDLE, bundle.toString())
        : result;
  }

  /** Replaces the stored certificates of the contexts from a source. */
  void renew(String source, Map<String, byte[]> certificates) throws IOException {
    file.update(
        before -> {
          for (Context context : from(source, before)) {
            if (file.hasCertificates(context.name())) {
              file.storeCertificates(context.name(), certificates);
            }
          }
          return before;
        });
  }

  static List<Context> from(String source, Contexts contexts) {
    return contexts.all().stream().filter(each -> each.get(Setting.SOURCE).equals(source)).toList();
  }

  void warnIfOverridden(Contexts contexts) {
    String current = contexts.current();
    String precedes = " takes precedence over the current context: pass --context " + current;
    defaults
        .overridingVariable()
        .map(variable -> variable + precedes)
        .or(
            () ->
                defaults
                    .localCluster()
                    .filter(_ -> !contexts.isChosen())
                    .map(
                        local ->
                            local
                                + precedes
                                + ", or run 'sandstore context use %s'".formatted(current)))
        .ifPresent(text -> Output.warn(Escapes.value(text)));
  }
}
