package io.sandstore.manifests;

import io.sandstore.config.DiskClaim;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The choices of one deployment, which the options of {@code sandstore manifests render} describe.
 * An empty text or null keeps the manifest's value, or omits the feature.
 */
public record Choices(
    String image,
    String etcdImage,
    String pullSecret,
    String checksum,
    String variables,
    int founders,
    int nodes,
    int prepared,
    int memoryMb,
    String javaOptions,
    int cpus,
    int claimGb,
    String storageClass,
    String disks,
    List<DiskClaim> diskClaims,
    @Nullable Integer nodePort,
    @Nullable Integer s3Port,
    String httpsHosts,
    boolean sockets,
    boolean betaApis,
    boolean standalone,
    @Nullable Path overlay,
    List<String> clients) {}
