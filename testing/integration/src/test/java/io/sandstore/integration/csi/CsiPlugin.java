package io.sandstore.integration.csi;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.Message;
import io.grpc.CallOptions;
import io.grpc.ManagedChannel;
import io.grpc.MethodDescriptor;
import io.grpc.Status.Code;
import io.grpc.StatusRuntimeException;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.protobuf.ProtoUtils;
import io.grpc.stub.ClientCalls;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.epoll.EpollDomainSocketChannel;
import io.netty.channel.epoll.EpollIoHandler;
import io.netty.channel.unix.DomainSocketAddress;
import io.sandstore.devcluster.internal.JvmOptions;
import io.sandstore.integration.TestCluster;
import io.sandstore.wire.csi.CapacityRange;
import io.sandstore.wire.csi.CreateVolumeRequest;
import io.sandstore.wire.csi.CreateVolumeResponse;
import io.sandstore.wire.csi.Empty;
import io.sandstore.wire.csi.Volume;
import io.sandstore.wire.csi.VolumeCapability;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;

/** A real {@code sandstore csi} process and a gRPC client of its sockets. */
public final class CsiPlugin implements AutoCloseable {
  public static final Empty EMPTY = Empty.getDefaultInstance();
  public static final VolumeCapability SHARED =
      VolumeCapability.newBuilder()
          .setMount(VolumeCapability.MountVolume.getDefaultInstance())
          .setAccessMode(
              VolumeCapability.AccessMode.newBuilder()
                  .setMode(VolumeCapability.Mode.MULTI_NODE_MULTI_WRITER))
          .build();

  private static final String SOCKET = "csi.sock";

  public final Path socket;
  private final Path log;
  private final ProcessBuilder builder;
  private final EventLoopGroup loop =
      new MultiThreadIoEventLoopGroup(1, EpollIoHandler.newFactory());
  private Process process;

  public CsiPlugin(TestCluster cluster, Path directory, String... options) throws Exception {
    this(directory.resolve(SOCKET), command(cluster, directory.resolve(SOCKET), options));
  }

  /** Starts a command that serves this socket. */
  public CsiPlugin(Path socket, ProcessBuilder builder) throws Exception {
    this.socket = socket;
    this.log = socket.resolveSibling("csi.log");
    this.builder = builder;
    start();
  }

  private static ProcessBuilder command(TestCluster cluster, Path socket, String... options) {
    List<String> jvm = JvmOptions.of("jvm_short_lived");
    jvm.add("-Xmx96m");
    List<String> command = JvmOptions.command(jvm, System.getProperty("java.class.path"));
    command.addAll(List.of("csi", socket.toString(), "--target", cluster.nodes.seeds()));
    command.addAll(List.of("--certs", cluster.certificates));
    command.addAll(List.of(options));
    return new ProcessBuilder(command);
  }

  private void start() throws Exception {
    process = builder.redirectErrorStream(true).redirectOutput(log.toFile()).start();
    awaitListening(socket);
  }

  public void awaitListening(Path path) throws Exception {
    TestCluster.await(
        () -> {
          assertThat(process.isAlive()).as(Files.readString(log)).isTrue();
          return Files.readString(log).contains("listening on " + path);
        });
  }

  public void killAndRestart() throws Exception {
    process.destroyForcibly().waitFor();
    start();
  }

  /** Sends SIGTERM, and starts a replacement once the process has exited. */
  public void stopAndRestart() throws Exception {
    process.destroy();
    assertThat(process.waitFor(TestCluster.LIMIT)).isTrue();
    start();
  }

  /** Returns the process's output after it has exited with an error. */
  String awaitFailure() throws Exception {
    assertThat(process.waitFor(TestCluster.LIMIT)).isTrue();
    assertThat(process.exitValue()).isNotZero();
    return Files.readString(log);
  }

  public <R extends Message> R call(String method, Message.Builder request, R prototype) {
    return call(socket, "csi.v1." + method, request, prototype);
  }

  <R extends Message> R call(Path path, String method, Message.Builder request, R prototype) {
    ManagedChannel channel =
        NettyChannelBuilder.forAddress(new DomainSocketAddress(path.toString()))
            .channelType(EpollDomainSocketChannel.class, DomainSocketAddress.class)
            .eventLoopGroup(loop)
            .withOption(ChannelOption.SO_KEEPALIVE, null)
            .overrideAuthority("localhost")
            .usePlaintext()
            .build();
    var descriptor =
        MethodDescriptor.newBuilder(
                ProtoUtils.marshaller(request.build()), ProtoUtils.marshaller(prototype))
            .setType(MethodDescriptor.MethodType.UNARY)
            .setFullMethodName(method)
            .build();
    try {
      return ClientCalls.blockingUnaryCall(
          channel,
          descriptor,
          CallOptions.DEFAULT.withDeadlineAfter(60, TimeUnit.SECONDS),
          request.build());
    } finally {
      channel.shutdownNow();
    }
  }

  public static CreateVolumeRequest.Builder volume(String name, long bytes) {
    return CreateVolumeRequest.newBuilder()
        .setName(name)
        .addVolumeCapabilities(SHARED)
        .setCapacityRange(CapacityRange.newBuilder().setRequiredBytes(bytes));
  }

  public Volume create(CreateVolumeRequest.Builder request) {
    return call("Controller/CreateVolume", request, CreateVolumeResponse.getDefaultInstance())
        .getVolume();
  }

  public static void assertFails(Code code, Runnable call) {
    assertThatThrownBy(call::run)
        .isInstanceOf(StatusRuntimeException.class)
        .hasMessageStartingWith(code.name());
  }

  @Override
  public void close() {
    if (process.isAlive()) {
      process.destroyForcibly().onExit().join();
    }
    loop.shutdownGracefully(0, 1, TimeUnit.SECONDS);
  }
}
