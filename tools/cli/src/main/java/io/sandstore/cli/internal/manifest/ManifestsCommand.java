package io.sandstore.cli.internal.manifest;

import io.sandstore.manifests.ChartImport;
import io.sandstore.manifests.ConfigMapRenderer;
import io.sandstore.manifests.DeploymentRenderer;
import io.sandstore.manifests.InstanceMark;
import io.sandstore.manifests.ProfileTable;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * Edits Kubernetes manifests as parsed YAML, for {@code deploy/generate.sh} and the flows. The
 * command is hidden: its options are no public interface and change with those scripts.
 */
@Command(
    name = ManifestsCommand.NAME,
    description = "Edit Kubernetes manifests. Only for the scripts in deploy/.",
    subcommands = {
      ManifestsCommand.Profiles.class,
      ManifestsCommand.Import.class,
      ManifestsCommand.Render.class,
      ManifestsCommand.Config.class
    })
public final class ManifestsCommand {

  public static final String NAME = "manifests";

  @Command(name = "profiles", description = "Print the chart's table of profiles.")
  static final class Profiles implements Callable<Integer> {
    @Parameters(arity = "1..*", paramLabel = "PROFILE")
    List<String> names = List.of();

    @Override
    public Integer call() {
      System.out.print(ProfileTable.text(names));
      return 0;
    }
  }

  @Command(name = "import", description = "Write the committed manifests from the chart's output.")
  static final class Import implements Callable<Integer> {
    @Option(names = "--from", required = true, description = "directory of rendered templates")
    Path from = Path.of("");

    @Option(names = "--into", required = true, description = "directory with the layout of deploy/")
    Path into = Path.of("");

    @Override
    public Integer call() throws IOException {
      new ChartImport(from, into).write();
      return 0;
    }
  }

  @Command(name = "render", description = "Render all manifests of a deployment.")
  static final class Render implements Callable<Integer> {
    @Mixin Config config = new Config();
    @Mixin ChoiceOptions options = new ChoiceOptions();

    @Override
    public Integer call() throws IOException {
      new DeploymentRenderer(config.renderer(), options.choices()).write();
      return 0;
    }
  }

  @Command(name = "config", description = "Render only the ConfigMap, named by its checksum.")
  static final class Config implements Callable<Integer> {
    @Option(names = "--from", required = true, description = "the directory deploy/")
    Path from = Path.of("");

    @Option(names = "--into", required = true, description = "existing directory for the result")
    Path into = Path.of("");

    @Option(names = "--instance", required = true, description = "value of " + InstanceMark.LABEL)
    String instance = "";

    @Option(names = "--settings", required = true, description = "lines of KEY=VALUE")
    String settings = "";

    ConfigMapRenderer renderer() {
      return new ConfigMapRenderer(from, into, instance, settings);
    }

    @Override
    public Integer call() throws IOException {
      renderer().write();
      return 0;
    }
  }
}
