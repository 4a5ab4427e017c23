package io.sandstore.sim;

import io.sandstore.client.ClientConfig;
import io.sandstore.client.InodeCache;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.WriteBack;
import io.sandstore.wire.Header;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/** Trees that the mount has not cached, behind a link with a round trip of about 8 ms. */
public abstract class ColdTreeFixture extends WriteBackFixture {
  // What the mount has sent.
  public int queries;
  public int reads;
  public long readBytes;
  public final Set<Long> reportedAsRead = new HashSet<>();

  /** Creates files below /d/t as another client, and returns their paths relative to /d. */
  public List<String> tree(int directories, int filesEach, int bytes) throws Exception {
    List<String> paths = new ArrayList<>();
    try (SandstoreClient writer = new SandstoreClient(host, ClientConfig.of(CalmCluster.seeds()))) {
      KernelCalls calls =
          new KernelCalls(
              InodeCache.enable(writer, InodeCache.Listener.NONE), writer.as(ROOT), mount.root());
      WriteBack batches =
          WriteBack.enable(writer, WriteBack.Storage.of(Optional.empty()), warnings::add);
      calls.mkdir("t", 0777);
      for (int d = 0; d < directories; d++) {
        if (d % 5 == 0) {
          calls.mkdir("t/p" + d / 5, 0777);
        }
        String directory = "t/p" + d / 5 + "/s" + d % 5;
        calls.mkdir(directory, 0777);
        for (int f = 0; f < filesEach; f++) {
          paths.add(directory + "/f%04d".formatted(f));
          calls.create(paths.getLast(), 0644, contents(paths.getLast(), bytes));
        }
      }
      batches.sync(mount.root(), true);
    }
    sleep(3);
    cluster.delayMessages(Duration.ofMillis(8));
    cluster.observe(this::count);
    return paths;
  }

  public static String contents(String path, int bytes) {
    return path + ".".repeat(bytes - path.length());
  }

  public KernelCalls secondMount() {
    SandstoreClient second = CalmCluster.client(cluster.begin("second"));
    return new KernelCalls(
        InodeCache.enable(second, InodeCache.Listener.NONE), second.as(ROOT), mount.root());
  }

  /** Lists a tree like ls -lR, and returns its paths with each directory after its entries. */
  public static List<String> walk(KernelCalls calls, String path) throws IOException {
    List<String> paths = new ArrayList<>();
    if (calls.stat(path).isDirectory()) {
      for (String name : calls.list(path)) {
        paths.addAll(walk(calls, path + "/" + name));
      }
    }
    paths.add(path);
    return paths;
  }

  private void count(SimNetwork.Sent sent) {
    Header request = sent.header();
    if (sent.from().name.equals("mount")) {
      queries += request.hasAsk() ? 1 : 0;
      commands += request.hasMutate() ? 1 : 0;
      steps += request.getMutate().getCommand().getCompound().getStepsCount();
      reads += request.hasReadBlock() || request.hasReadRanges() ? 1 : 0;
      readBytes += request.getReadBlock().getLength();
      request.getReadRanges().getRangesList().forEach(range -> readBytes += range.getLength());
      reportedAsRead.addAll(request.getKeepLeases().getCache().getReadList());
    }
  }
}
