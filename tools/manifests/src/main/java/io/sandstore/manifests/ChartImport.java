package io.sandstore.manifests;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** Turns the output of the Helm chart into the committed manifests. */
public final class ChartImport {

  private static final String HEADER =
      "# Generated from deploy/helm/sandstore by 'make k8s-generate', which overwrites edits.\n";

  private final Path from;
  private final Path into;

  /**
   * @param from a directory of rendered templates
   * @param into a directory with the layout of {@code deploy}
   */
  public ChartImport(Path from, Path into) {
    this.from = from;
    this.into = into;
  }

  public void write() throws IOException {
    List<YamlNode> access = new ArrayList<>(read("rbac").documents());
    access.addAll(read("network-policies").documents());
    write("k8s/rbac.yaml", access);

    YamlFile services = read("services");
    write("k8s/service-headless.yaml", List.of(services.object("Service", "sandstore-headless")));
    write("k8s/service-nodeport.yaml", List.of(services.object("Service", "sandstore-client")));
    write("k8s/statefulset-etcd.yaml", read("etcd").documents());
    write("k8s/storageclass.yaml", read("storageclass").documents());
    write("s3/gateway.yaml", read("gateway").documents());

    YamlNode nodes = read("nodes").object("StatefulSet", "sandstore");
    nodes.at("metadata.annotations").set(YamlFile.literal("{sandstore.io/manifests: by-hand}"));
    Workloads.configMapReference(nodes).set("sandstore-config");
    write("k8s/statefulset-sandstore.yaml", List.of(nodes));

    YamlFile certificates = read("certificates");
    certificates.documents().removeIf(object -> object.text("kind").equals("Job"));
    write("certificates/certificates.yaml", certificates.documents());
  }

  private YamlFile read(String template) throws IOException {
    YamlFile file = YamlFile.read(from.resolve(template + ".yaml"));
    InstanceMark.change(file, "helm", InstanceMark.BY_HAND);
    for (YamlNode object : file.documents()) {
      List<String> annotations =
          object.find("metadata.annotations").map(YamlNode::keys).orElse(List.of());
      if (annotations.stream().allMatch(key -> key.matches("(helm.sh|argocd.argoproj.io)/.*"))) {
        object.at("metadata").remove("annotations");
      }
    }
    // The chart quotes all values, but scripts read these by line.
    for (String key : List.of("image", "storageClassName", "secretName")) {
      file.valuesOf(key).forEach(value -> value.set(value.text()));
    }
    return file;
  }

  private void write(String name, List<YamlNode> objects) throws IOException {
    Path file = into.resolve(name);
    Files.createDirectories(file.getParent());
    Files.writeString(file, HEADER + new YamlFile(name, objects).text());
  }
}
