package io.sandstore.manifests;

import java.nio.charset.StandardCharsets;
import java.util.zip.CRC32;

/** Paths into the workloads of the manifests, and names that depend on an object's content. */
final class Workloads {

  static final String POD = "spec.template.spec";
  static final String NODE = POD + ".containers.sandstore";
  static final String GATEWAY = POD + ".containers.s3";
  static final String CERTIFICATES = "spec.jobTemplate." + POD + ".containers.certificates";

  private Workloads() {}

  /** Returns the name of the ConfigMap in the nodes' StatefulSet. */
  static YamlNode configMapReference(YamlNode nodes) {
    YamlNode sources = nodes.at(NODE + ".envFrom");
    return sources.items().stream()
        .flatMap(source -> source.find("configMapRef.name").stream())
        .filter(name -> name.text().startsWith("sandstore-config"))
        .findFirst()
        .orElseThrow(() -> sources.error("has no ConfigMap sandstore-config"));
  }

  /** Appends a checksum of the content to the name of an object that cannot be changed. */
  static String versionedName(String name, String content) {
    CRC32 checksum = new CRC32();
    checksum.update(content.getBytes(StandardCharsets.UTF_8));
    return name + "-" + checksum.getValue();
  }
}
