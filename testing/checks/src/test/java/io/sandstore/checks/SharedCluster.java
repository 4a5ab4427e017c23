package io.sandstore.checks;

import io.sandstore.cli.Reference;
import io.sandstore.cli.SampleCluster;
import java.io.IOException;
import java.util.Map;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.support.TypeBasedParameterResolver;

/**
 * One cluster for all checks of a test run.
 *
 * @param referencePages generated before any check used the cluster, as 'make reference' does it
 */
public record SharedCluster(SampleCluster cluster, Map<String, String> referencePages)
    implements AutoCloseable {

  private static SharedCluster start() {
    try {
      SampleCluster cluster = SampleCluster.start();
      try {
        return new SharedCluster(cluster, Reference.pages(cluster));
      } catch (IOException | InterruptedException | RuntimeException e) {
        cluster.close();
        throw e;
      }
    } catch (IOException | InterruptedException e) {
      throw new IllegalStateException("cannot start the sample cluster", e);
    }
  }

  @Override
  public void close() throws IOException {
    cluster.close();
  }

  /** Starts the cluster on first use. JUnit closes it after the last test. */
  public static final class Resolver extends TypeBasedParameterResolver<SharedCluster> {
    @Override
    public SharedCluster resolveParameter(ParameterContext parameter, ExtensionContext context) {
      return context
          .getRoot()
          .getStore(ExtensionContext.Namespace.GLOBAL)
          .computeIfAbsent(SharedCluster.class, _ -> start(), SharedCluster.class);
    }
  }
}
