package io.sandstore.integration.console;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sandstore.cli.internal.console.UiCommand;
import io.sandstore.client.DefaultMode;
import io.sandstore.client.DirectoryPage;
import io.sandstore.client.FileStat;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.WholeFiles;
import io.sandstore.console.ConsoleServer;
import io.sandstore.integration.TestCluster;
import io.sandstore.s3.AccessKeys;
import io.sandstore.s3.Gateway;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;

/** A cluster with TLS, and an admin's console for it in this process. */
final class ConsoleCluster implements AutoCloseable {
  static final String NAME = "lab";
  static final String BUCKETS = "/buckets";

  private static final String GATEWAY_KEY = "gateway 4fJq9ZrT2mWx7KdB8vLp3NcY6hGs";

  final TestCluster cluster;
  final SandstoreClient client;
  final ConsoleServer server;

  ConsoleCluster(Path directory) throws Exception {
    cluster = TestCluster.locked(directory);
    client = cluster.client();
    server = serve(client);
    client.mkdirs(BUCKETS, DefaultMode.CONTAINER);
  }

  static ConsoleServer serve(SandstoreClient client) throws IOException {
    return UiCommand.serve(
        client, new ConsoleServer.Options(NAME, BUCKETS, ConsoleCluster::keys, 0));
  }

  private static AccessKeys keys() throws IOException {
    return AccessKeys.parse(List.of(GATEWAY_KEY), "the test");
  }

  Gateway startGateway() throws IOException {
    var options = new Gateway.Options("127.0.0.1:0", BUCKETS, "", 16, Duration.ofDays(7));
    return Gateway.start(client, keys(), options);
  }

  void write(String path, String text) throws IOException {
    write(path, text.getBytes(UTF_8));
  }

  /** Also creates the missing parents. */
  void write(String path, byte[] bytes) throws IOException {
    client.mkdirs(path.substring(0, path.lastIndexOf('/') + 1));
    TestCluster.write(client, path, bytes);
  }

  String read(String path) throws IOException {
    return new String(client.readAll(path), UTF_8);
  }

  List<String> names(String directory) throws IOException {
    return client.readdir(directory).stream().map(DirectoryPage.Entry::name).toList();
  }

  /** Creates the files f000, f001 and so on, with their numbers as their sizes. */
  void fill(String directory, int files) throws Exception {
    client.mkdirs(directory);
    List<Callable<FileStat>> tasks = new ArrayList<>();
    for (int i = 0; i < files; i++) {
      String path = "%s/f%03d".formatted(directory, i);
      byte[] bytes = new byte[i];
      tasks.add(
          () -> new WholeFiles(client).publish(path, bytes, 0644, Map.of(), WholeFiles.NOTHING));
    }
    try (ExecutorService threads = Executors.newFixedThreadPool(16)) {
      for (Future<FileStat> task : threads.invokeAll(tasks)) {
        task.get();
      }
    }
  }

  /** Returns a tar archive with the members in the order of their names. */
  static byte[] tar(Map<String, byte[]> members) throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try (TarArchiveOutputStream tar = new TarArchiveOutputStream(bytes)) {
      for (Map.Entry<String, byte[]> member : new TreeMap<>(members).entrySet()) {
        TarArchiveEntry entry = new TarArchiveEntry(member.getKey());
        entry.setSize(member.getValue().length);
        tar.putArchiveEntry(entry);
        tar.write(member.getValue());
        tar.closeArchiveEntry();
      }
    }
    return bytes.toByteArray();
  }

  @Override
  public void close() throws Exception {
    try {
      server.close();
      client.close();
    } finally {
      cluster.close();
    }
  }
}
