package io.sandstore.experiment.internal.runner;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;

import java.io.Closeable;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemoryLayout;
import java.net.InetSocketAddress;
import java.net.StandardProtocolFamily;
import java.net.StandardSocketOptions;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import picocli.CommandLine;
import picocli.CommandLine.Option;

/**
 * Measures plain sockets between containers, without Sand Store and TLS, for {@code make parity}:
 * TCP between pairs of network namespaces, and a Unix socket. The links take turns, and each is
 * compared with the first. Needs Linux and root.
 */
public final class SocketProbe implements Callable<Integer> {
  private static final int SMALL = 64;
  private static final int LARGE = 1 << 20;
  private static final int CLONE_NEWNET = 0x40000000;
  private static final int CONNECT_MILLIS = 5000;
  private static final Duration TURN = Duration.ofMillis(200);

  @Option(
      names = "--link",
      arity = "4",
      required = true,
      paramLabel = "LABEL CLIENT_PID SERVER_PID SERVER_IP")
  List<String> linkWords = new ArrayList<>();

  @Option(names = "--turns", required = true)
  int turns;

  @Option(names = "--concurrency", required = true)
  int concurrency;

  private record Connection(SocketChannel client, SocketChannel server) implements Closeable {
    @Override
    public void close() throws IOException {
      try (server) {
        client.close();
      }
    }
  }

  private record Link(String label, Callable<Connection> connector) {}

  public static void main(String[] args) {
    System.exit(new CommandLine(new SocketProbe()).execute(args));
  }

  @Override
  public Integer call() throws Exception {
    List<Link> links = new ArrayList<>();
    for (int i = 0; i < linkWords.size(); i += 4) {
      List<String> words = linkWords.subList(i, i + 4);
      links.add(new Link(words.get(0), () -> tcp(words.get(1), words.get(2), words.get(3))));
    }
    links.add(new Link("Unix socket", SocketProbe::unix));
    String first = links.getFirst().label;
    System.out.printf("%-8s %-24s %12s  %s / LINK%n", "REQUEST", "LINK", "REQUESTS/S", first);
    for (int bytes : new int[] {SMALL, LARGE}) {
      double[][] rates = measure(links, bytes);
      for (int link = 0; link < links.size(); link++) {
        double[] own = rates[link];
        System.out.printf(
            Locale.ROOT,
            "%-8s %-24s %12.0f  %.2f%n",
            bytes == SMALL ? "64 B" : "1 MiB",
            links.get(link).label,
            median(own),
            median(IntStream.range(0, turns).mapToDouble(t -> rates[0][t] / own[t]).toArray()));
      }
    }
    return 0;
  }

  /** Returns the requests per second by link and turn. */
  private double[][] measure(List<Link> links, int bytes) throws Exception {
    double[][] rates = new double[links.size()][turns];
    rate(links.getFirst(), bytes); // warm-up
    for (int turn = 0; turn < turns; turn++) {
      for (int place = 0; place < links.size(); place++) {
        int link = (turn + place) % links.size();
        rates[link][turn] = rate(links.get(link), bytes);
      }
    }
    return rates;
  }

  private double rate(Link link, int bytes) throws Exception {
    List<Connection> connections = new ArrayList<>();
    try (ExecutorService threads = Executors.newCachedThreadPool()) {
      try {
        while (connections.size() < concurrency) {
          connections.add(link.connector.call());
        }
        List<Callable<Double>> clients = new ArrayList<>();
        for (Connection connection : connections) {
          threads.execute(new FutureTask<>(() -> answer(connection.server, bytes)));
          clients.add(() -> ask(connection.client, bytes));
        }
        double rate = 0;
        for (Future<Double> client : threads.invokeAll(clients, 30, TimeUnit.SECONDS)) {
          rate += client.get();
        }
        return rate;
      } finally {
        for (Connection connection : connections) {
          connection.close();
        }
      }
    }
  }

  private static double ask(SocketChannel channel, int bytes) throws IOException {
    ByteBuffer request = ByteBuffer.allocateDirect(bytes);
    ByteBuffer reply = ByteBuffer.allocateDirect(SMALL);
    long begin = System.nanoTime();
    int count = 0;
    do {
      channel.write(request.clear());
      if (!read(channel, reply)) {
        throw new IOException("the server closed the connection");
      }
      count++;
    } while (System.nanoTime() - begin < TURN.toNanos());
    return count * 1e9 / (System.nanoTime() - begin);
  }

  /** Returns the number of requests. */
  private static int answer(SocketChannel channel, int bytes) throws IOException {
    ByteBuffer request = ByteBuffer.allocateDirect(bytes);
    ByteBuffer reply = ByteBuffer.allocateDirect(SMALL);
    int count = 0;
    for (; read(channel, request); count++) {
      channel.write(reply.clear());
    }
    return count;
  }

  private static boolean read(SocketChannel channel, ByteBuffer whole) throws IOException {
    whole.clear();
    while (whole.hasRemaining()) {
      if (channel.read(whole) < 0) {
        return false;
      }
    }
    return true;
  }

  private static Connection tcp(String clientPid, String serverPid, String serverIp)
      throws Exception {
    try (ServerSocketChannel listener =
        inNetworkOf(serverPid, () -> ServerSocketChannel.open(StandardProtocolFamily.INET))) {
      listener.bind(new InetSocketAddress(serverIp, 0));
      SocketChannel client =
          inNetworkOf(clientPid, () -> SocketChannel.open(StandardProtocolFamily.INET));
      client.socket().connect(listener.getLocalAddress(), CONNECT_MILLIS);
      return new Connection(
          client.setOption(StandardSocketOptions.TCP_NODELAY, true),
          listener.accept().setOption(StandardSocketOptions.TCP_NODELAY, true));
    }
  }

  private static Connection unix() throws IOException {
    try (var listener = ServerSocketChannel.open(StandardProtocolFamily.UNIX).bind(null)) {
      var address = (UnixDomainSocketAddress) listener.getLocalAddress();
      try {
        return new Connection(SocketChannel.open(address), listener.accept());
      } finally {
        Files.delete(address.getPath());
      }
    }
  }

  /** A socket stays in the network namespace of the thread that opened it. */
  private static <T> T inNetworkOf(String pid, Callable<T> open)
      throws ExecutionException, InterruptedException {
    FutureTask<T> task =
        new FutureTask<>(
            () -> {
              enter(Path.of("/proc", pid, "ns", "net"));
              return open.call();
            });
    Thread.ofPlatform().start(task);
    return task.get();
  }

  private static void enter(Path namespace) throws IOException {
    try (Arena arena = Arena.ofConfined()) {
      int fd = libc("open", arena.allocateFrom(namespace.toString()), 0);
      boolean entered = fd >= 0 && libc("setns", fd, CLONE_NEWNET) == 0;
      libc("close", fd);
      if (!entered) {
        throw new IOException("cannot enter " + namespace);
      }
    }
  }

  @SuppressWarnings("restricted")
  private static int libc(String name, Object... arguments) {
    MemoryLayout[] types =
        Arrays.stream(arguments)
            .map(argument -> argument instanceof Integer ? JAVA_INT : ADDRESS)
            .toArray(MemoryLayout[]::new);
    Linker linker = Linker.nativeLinker();
    try {
      return (int)
          linker
              .downcallHandle(
                  linker.defaultLookup().findOrThrow(name), FunctionDescriptor.of(JAVA_INT, types))
              .invokeWithArguments(arguments);
    } catch (Throwable e) {
      throw new IllegalStateException(name, e);
    }
  }

  private static double median(double[] values) {
    double[] sorted = Arrays.stream(values).sorted().toArray();
    return (sorted[(sorted.length - 1) / 2] + sorted[sorted.length / 2]) / 2;
  }
}
