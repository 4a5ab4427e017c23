package io.sandstore.cli.internal.admin;

import io.sandstore.cli.internal.connection.Context;
import io.sandstore.cli.internal.connection.Context.Setting;
import io.sandstore.cli.internal.connection.Contexts;
import io.sandstore.cli.internal.connection.DefaultCluster;
import io.sandstore.cli.internal.output.Output;
import io.sandstore.cli.internal.output.Table;
import io.sandstore.host.jvm.Certificates;
import io.sandstore.rpc.Addresses;
import io.sandstore.rpc.internal.ErrorText;
import io.sandstore.s3.AccessKeys;
import io.sandstore.text.Escapes;
import java.io.IOException;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.ParentCommand;

/** Manages the named clusters in the user's context file. No subcommand contacts a node. */
@Command(
    description =
        "A context holds a cluster's addresses, certificate, S3 endpoint and S3 key. Commands use "
            + "the current context unless an option or a variable selects another "
            + "cluster. One that was not chosen with 'use' also yields to a local cluster. Contexts are stored in ~/.config/sandstore/contexts, or in the file that "
            + "SANDSTORECONFIG names. See docs/guides/contexts.md.",
    synopsisSubcommandLabel = "(add | use | list | remove | renew)",
    subcommands = {
      ContextCommands.Add.class,
      ContextCommands.Use.class,
      ContextCommands.Show.class,
      ContextCommands.Remove.class,
      ContextCommands.Renew.class
    })
public final class ContextCommands {

  /** Tests replace it. */
  DefaultCluster defaults = DefaultCluster.ofProcess();

  /** Tests replace it. */
  Kubectl kubectl = Kubectl::runProcess;

  abstract static class Subcommand implements Callable<Integer> {
    @ParentCommand ContextCommands parent = new ContextCommands();

    abstract void run(ContextEditor editor) throws IOException, InterruptedException;

    @Override
    public Integer call() throws IOException, InterruptedException {
      run(new ContextEditor(parent.defaults));
      return 0;
    }
  }

  /** Selects a deployment on Kubernetes. */
  static final class KubernetesOptions {
    @Option(
        names = "--kubernetes",
        description = "the deployment or Helm release on Kubernetes; needs kubectl")
    boolean kubernetes;

    @Option(
        names = "--kube-context",
        paramLabel = "NAME",
        description = "kubectl's context; implies --kubernetes (default: its current one)")
    String kubeContext = "";

    @Option(
        names = "--namespace",
        paramLabel = "NAME",
        description = "the deployment's namespace; implies --kubernetes (default: default)")
    String namespace = "";

    boolean isGiven() {
      return kubernetes || !kubeContext.isEmpty() || !namespace.isEmpty();
    }

    KubernetesCluster open(Kubectl kubectl) throws IOException, InterruptedException {
      return new KubernetesCluster(
          kubectl, kubeContext, namespace.isEmpty() ? "default" : namespace);
    }
  }

  @Command(
      name = "add",
      description =
          "Add a context. It becomes the current one if there is none. With --kubernetes, fetch "
              + "the address, an admin's certificate and the S3 key, unless options give them.")
  static final class Add extends Subcommand {
    private static final Pattern ENDPOINT =
        Pattern.compile("https?://([\\w.-]+|\\[[\\p{XDigit}:.]+])(:[1-9]\\d{0,4})?/?");

    @Parameters(
        paramLabel = "NAME",
        arity = "0..1",
        description = "its name (default with --kubernetes: kubectl's context and the namespace)")
    String name = "";

    @Option(
        names = {"-t", "--target"},
        paramLabel = "HOST[:PORT][,...]",
        description = "addresses of some or all nodes, by default on port 9070")
    String target = "";

    @Option(
        names = "--certs",
        paramLabel = "DIR",
        description = "the client's certificate directory; only its path is stored")
    @Nullable Path certs;

    @Option(
        names = "--s3-endpoint",
        paramLabel = "URL[,...]",
        description = "S3 gateways, for the Python client")
    String endpoints = "";

    @Option(
        names = "--s3-keys",
        paramLabel = "FILE",
        description = "private file with lines of KEY SECRET; the first is copied")
    @Nullable Path keys;

    @Option(
        names = "--s3-ca-bundle",
        paramLabel = "FILE",
        description = "PEM file with the CAs of gateways that use HTTPS; only its path is stored")
    @Nullable Path bundle;

    @Mixin final KubernetesOptions deployment = new KubernetesOptions();

    @Option(names = "--replace", description = "overwrite a context with this name")
    boolean replace;

    @Option(names = "--use", description = "make it the current context, as 'context use' does")
    boolean use;

    @Override
    void run(ContextEditor editor) throws IOException, InterruptedException {
      if (!deployment.isGiven()) {
        if (name.isEmpty() || target.isEmpty()) {
          throw new IllegalArgumentException("a context needs NAME and --target, or --kubernetes");
        }
        System.out.println(editor.add(fromOptions(name), Map.of(), replace, use));
        return;
      }
      KubernetesCluster cluster = deployment.open(parent.kubectl);
      Context context =
          fromOptions(name.isEmpty() ? cluster.defaultName() : name)
              .with(Setting.SOURCE, cluster.source());
      if (target.isEmpty()) {
        context = context.with(Setting.TARGET, cluster.target());
      }
      Map<String, byte[]> fetched = certs == null ? cluster.certificates() : Map.of();
      System.out.println(editor.add(cluster.withGateway(context), fetched, replace, use));
    }

    private Context fromOptions(String chosen) {
      Context context = new Context(chosen, Map.of(Setting.TARGET, target));
      List<String> urls = Addresses.split(endpoints);
      if (!urls.stream().allMatch(ENDPOINT.asMatchPredicate())) {
        throw new IllegalArgumentException(
            "--s3-endpoint must be http://HOST:PORT or https://HOST:PORT, separated by commas");
      }
      context = context.with(Setting.S3_ENDPOINT, String.join(",", urls));
      try {
        if (certs != null) {
          Certificates.readWithKey(certs);
          Certificates.read(Certificates.file(certs, Certificates.AUTHORITIES));
          context = context.with(Setting.CERTS, certs.toAbsolutePath().toString());
        }
        if (bundle != null) {
          Certificates.read(bundle);
          context = context.with(Setting.S3_CA_BUNDLE, bundle.toAbsolutePath().toString());
        }
        if (keys != null) {
          AccessKeys.Key key = AccessKeys.read(keys).first();
          context =
              context
                  .with(Setting.S3_ACCESS_KEY, key.name())
                  .with(Setting.S3_SECRET_KEY, key.secret());
        }
      } catch (IOException e) {
        throw new IllegalArgumentException(ErrorText.of(e), e);
      }
      return context;
    }
  }

  @Command(
      name = "use",
      description = "Set the current context. It takes precedence over a local cluster.")
  static final class Use extends Subcommand {
    @Parameters(paramLabel = "NAME", arity = "0..1", description = "name as shown by 'list'")
    String name = "";

    @Option(names = "--none", description = "make no context current")
    boolean none;

    @Override
    void run(ContextEditor editor) throws IOException {
      if (name.isEmpty() != none) {
        throw new IllegalArgumentException("expected either NAME or --none");
      }
      Contexts after = editor.file().update(before -> before.withChosen(name));
      if (none) {
        System.out.println("no context is current");
      } else {
        System.out.println("the current context is " + after.current());
        editor.warnIfOverridden(after);
      }
    }
  }

  @Command(name = "list", description = "List the contexts, without secrets. * marks the current.")
  static final class Show extends Subcommand {
    @Option(names = "--json", description = "print JSON")
    boolean json;

    @Override
    void run(ContextEditor editor) throws IOException {
      Contexts contexts = editor.file().read();
      if (json) {
        Output.json(contexts.all().stream().map(each -> fields(each, contexts)).toList());
        return;
      }
      if (contexts.all().isEmpty()) {
        Output.error("there are no contexts: create one with 'sandstore context add'");
        return;
      }
      Table table =
          new Table()
              .left("", 1)
              .fitted("NAME")
              .gap(2)
              .fitted("TARGET")
              .gap(2)
              .fitted("S3")
              .gap(2)
              .left("CERTS");
      for (Context context : contexts.all()) {
        table.row(
            contexts.isCurrent(context) ? "*" : "",
            context.name(),
            cell(context, Setting.TARGET),
            cell(context, Setting.S3_ENDPOINT),
            cell(context, Setting.CERTS));
      }
      table.print();
      String current = contexts.current();
      if (contexts.find(current).isPresent()) {
        editor.warnIfOverridden(contexts);
      } else if (!current.isEmpty()) {
        Output.warn(
            "the current context '%s' does not exist: choose one with 'sandstore context use'"
                .formatted(Escapes.value(current)));
      }
    }

    private static Map<String, Object> fields(Context context, Contexts contexts) {
      Map<String, Object> fields = new LinkedHashMap<>();
      fields.put("name", context.name());
      fields.put("current", contexts.isCurrent(context));
      fields.put("target", context.get(Setting.TARGET));
      fields.put("s3_endpoint", context.get(Setting.S3_ENDPOINT));
      fields.put("certs", context.get(Setting.CERTS));
      return fields;
    }

    private static String cell(Context context, Setting setting) {
      return context.get(setting).isEmpty() ? "-" : Escapes.value(context.get(setting));
    }
  }

  @Command(
      name = "remove",
      description =
          "Remove a context and the certificates that were fetched for it. With --kubernetes, "
              + "remove all contexts of that deployment. The cluster is not changed.")
  static final class Remove extends Subcommand {
    @Parameters(paramLabel = "NAME", arity = "0..1", description = "name as shown by 'list'")
    String name = "";

    @Mixin final KubernetesOptions deployment = new KubernetesOptions();

    @Override
    void run(ContextEditor editor) throws IOException, InterruptedException {
      if (name.isEmpty() != deployment.isGiven()) {
        throw new IllegalArgumentException("expected either NAME or --kubernetes");
      }
      Contexts contexts = editor.file().read();
      List<Context> removed =
          name.isEmpty()
              ? ContextEditor.from(deployment.open(parent.kubectl).source(), contexts)
              : List.of(contexts.require(name));
      for (Context context : removed) {
        editor.file().update(before -> before.without(context.name()));
        System.out.println(
            "removed " + context + (contexts.isCurrent(context) ? "; no context is current" : ""));
      }
    }
  }

  @Command(
      name = "renew",
      description = "Fetch the certificates again for all contexts of a deployment on Kubernetes.")
  static final class Renew extends Subcommand {
    @Mixin final KubernetesOptions deployment = new KubernetesOptions();

    @Override
    void run(ContextEditor editor) throws IOException, InterruptedException {
      KubernetesCluster cluster = deployment.open(parent.kubectl);
      List<Context> contexts = ContextEditor.from(cluster.source(), editor.file().read());
      if (contexts.isEmpty()) {
        System.out.println(
            Escapes.value(cluster.source())
                + " has no context: see 'sandstore context add --help'");
        return;
      }
      editor.renew(cluster.source(), cluster.certificates());
      contexts.forEach(context -> System.out.println(context + " is up to date"));
    }
  }
}
