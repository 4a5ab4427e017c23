package io.sandstore.cli.internal.manifest;

import io.sandstore.config.DiskClaim;
import io.sandstore.manifests.Choices;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options of {@code manifests render}. The flows validate them and supply the defaults. */
final class ChoiceOptions {

  @Option(names = "--image", required = true, description = "image of Sand Store")
  String image = "";

  @Option(names = "--etcd-image", description = "image of etcd; empty keeps the manifest's")
  String etcdImage = "";

  @Option(names = "--pull-secret", description = "Secret for the registry; empty for none")
  String pullSecret = "";

  @Option(names = "--checksum", required = true, description = "recorded checksum of the sources")
  String checksum = "";

  @Option(names = "--choices", required = true, description = "recorded variables of the deploy")
  String variables = "";

  @Option(names = "--founders", required = true, description = "nodes that bootstrap the cluster")
  int founders;

  @Option(names = "--nodes", required = true, description = "pods of the StatefulSet")
  int nodes;

  @Option(names = "--prepared", required = true, description = "nodes that have a certificate")
  int prepared;

  @Option(names = "--memory-mb", required = true, description = "memory of a node's pod")
  int memoryMb;

  @Option(names = "--java-options", description = "_JAVA_OPTIONS of a node; empty for none")
  String javaOptions = "";

  @Option(names = "--cpus", required = true, description = "CPU limit of a node")
  int cpus;

  @Option(names = "--claim-gb", required = true, description = "volume of a node")
  int claimGb;

  @Option(names = "--storage-class", required = true, description = "class of all volumes")
  String storageClass = "";

  @Option(names = "--disks", description = "SANDSTORE_DISKS of a node; empty for none")
  String disks = "";

  @Option(names = "--disk-claims", split = ",", description = "NAME:STORAGE_CLASS:GIB of each disk")
  List<String> diskClaims = List.of();

  @Option(names = "--node-port", description = "port for clients; by default any")
  @Nullable Integer nodePort;

  @Option(names = "--s3-port", description = "add the S3 gateway, with this NodePort")
  @Nullable Integer s3Port;

  @Option(names = "--https-hosts", description = "the names in the gateway's certificate")
  String httpsHosts = "localhost";

  @Option(names = "--sockets", description = "add a shared volume for Unix sockets")
  boolean sockets;

  @Option(names = "--beta-apis", description = "use the API versions of Kubernetes 1.20")
  boolean betaApis;

  @Option(names = "--standalone", description = "for 'kubectl apply', without a flow")
  boolean standalone;

  @Option(names = "--overlay", description = "Kustomize overlay, whose files are edited in place")
  @Nullable Path overlay;

  @Option(names = "--clients", split = ",", description = "address ranges for the overlay")
  List<String> clients = List.of();

  Choices choices() {
    return new Choices(
        image,
        etcdImage,
        pullSecret,
        checksum,
        variables,
        founders,
        nodes,
        prepared,
        memoryMb,
        javaOptions,
        cpus,
        claimGb,
        storageClass,
        disks,
        diskClaims.stream().map(DiskClaim::parse).toList(),
        nodePort,
        s3Port,
        httpsHosts,
        sockets,
        betaApis,
        standalone,
        overlay,
        clients);
  }
}
