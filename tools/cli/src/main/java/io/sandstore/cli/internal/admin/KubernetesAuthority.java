package io.sandstore.cli.internal.admin;

import io.sandstore.cli.internal.connection.Context;
import io.sandstore.kubernetes.AuthorityArchive;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The CA of a deployment on Kubernetes, which is stored in a Secret. */
public record KubernetesAuthority(String kubeContext, String namespace) {

  /** See {@link KubernetesCluster#source}. Only kubectl's context can contain a slash. */
  private static final Pattern SOURCE = Pattern.compile("kubernetes:(.+)/([^/]+)");

  /** Returns the CA of the deployment that created a context, if one did. */
  public static Optional<KubernetesAuthority> of(Context context) {
    Matcher source = SOURCE.matcher(context.get(Context.Setting.SOURCE));
    return source.matches()
        ? Optional.of(new KubernetesAuthority(source.group(1), source.group(2)))
        : Optional.empty();
  }

  /**
   * Unpacks the CA with its key into a private directory, which the caller must delete.
   *
   * @return the CA's directory in it
   */
  public Path fetch(Path scratch) throws IOException, InterruptedException {
    Map<String, String> data =
        new KubernetesCluster(Kubectl::runProcess, kubeContext, namespace)
            .secret(AuthorityArchive.SECRET);
    return AuthorityArchive.unpackStore(data, scratch);
  }
}
