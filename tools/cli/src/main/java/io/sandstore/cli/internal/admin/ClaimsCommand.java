package io.sandstore.cli.internal.admin;

import io.sandstore.config.DiskClaim;
import io.sandstore.host.jvm.JvmHost;
import io.sandstore.kubernetes.ApiServer;
import io.sandstore.kubernetes.ClaimTemplates;
import java.io.IOException;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Runs {@link ClaimTemplates} for {@code make k8s-update} and the chart's hook. It is hidden. */
@Command(
    name = "claims",
    description = "Give the pods of a running cluster these claims, one pod at a time.")
public final class ClaimsCommand implements Callable<Integer> {

  private static final Map<String, String> VERBS =
      Map.of("GET", "get", "POST", "create", "PUT", "replace", "DELETE", "delete");

  @Parameters(paramLabel = "NAME:STORAGE_CLASS:GIB")
  List<String> claims = new ArrayList<>();

  @Option(
      names = "--kube-context",
      description = "context of kubectl; by default this pod's account")
  String kubeContext = "";

  @Option(names = "--namespace", required = true, description = "namespace of the cluster")
  String namespace = "";

  @Option(names = "--pod-timeout", description = "seconds for each pod")
  int podSeconds = 120;

  @Option(names = "--revert", description = "only undo an unfinished change")
  boolean revert;

  @Override
  public Integer call() throws IOException, InterruptedException {
    ClaimTemplates templates =
        new ClaimTemplates(
            kubeContext.isEmpty() ? ClaimsCommand::sendFromPod : this::sendWithKubectl,
            namespace,
            JvmHost.create(2).clock(),
            Duration.ofSeconds(podSeconds),
            System.out::println);
    if (revert) {
      templates.revert();
    } else {
      templates.change(claims.stream().map(DiskClaim::parse).toList());
    }
    return 0;
  }

  private static String sendFromPod(String method, String path, String body)
      throws IOException, InterruptedException {
    HttpResponse<String> response = ApiServer.send(method, path, "application/json", body);
    if (response.statusCode() / 100 != 2) {
      throw new IOException("%s %s failed: %s".formatted(method, path, response.body()));
    }
    return response.body();
  }

  private String sendWithKubectl(String method, String path, String body)
      throws IOException, InterruptedException {
    List<String> words = new ArrayList<>();
    words.addAll(List.of("--context=" + kubeContext, "--request-timeout=15s"));
    words.addAll(List.of(VERBS.getOrDefault(method, method), "--raw=" + path));
    if (body.isEmpty()) {
      return Kubectl.runProcess(words);
    }
    Path file = Files.createTempFile("sandstore", ".json");
    try {
      words.add("--filename=" + Files.writeString(file, body));
      return Kubectl.runProcess(words);
    } finally {
      Files.delete(file);
    }
  }
}
