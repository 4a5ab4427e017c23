package io.sandstore.chaos.mixed;

import com.google.protobuf.ByteString;
import io.sandstore.chaos.mixed.Client.InPlace.Write;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveInputStream;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;

/**
 * Rewrites a tar shard through several clients, and reads its samples through the gateway. Every
 * version has the same size and other offsets, so an outdated index returns wrong bytes.
 */
final class ShardsFeature implements Feature {

  private static final String SHARD = World.SCRATCH + "/shard.tar";
  private static final int TAR_BLOCK_BYTES = 512;
  private static final int VERSIONS = 4;

  /** Together they exceed 256 KiB, from which the gateway stores an index. */
  private static final List<Integer> SIZES = List.of(0, 700, 9_000, 60_000, 250_000);

  @Override
  public int period() {
    return 200;
  }

  @Override
  public boolean isReady(World world) {
    return !world.full && !world.faulty;
  }

  @Override
  public void run(World world) throws Exception {
    JavaClient admin = world.clients.admin;
    admin.mkdirShared(World.SCRATCH);
    for (int version = 0; version < VERSIONS; version++) {
      List<Integer> sizes = new ArrayList<>(SIZES);
      Collections.shuffle(sizes, world.random);
      List<ByteString> samples = sizes.stream().map(world::bytes).toList();
      if (version == 0 || world.random.nextInt(3) == 0) {
        world.pick(List.<Client>of(admin, world.clients.s3(Actor.ADMIN))).put(SHARD, pack(samples));
        admin.chmod(SHARD, 0666);
      } else {
        MountClient mount = world.pick(world.clients.mounts());
        world.clients.switchTo(mount);
        world.journal.log(mount.label() + ": overwrite " + SHARD);
        mount.write(SHARD, List.of(new Write(0, pack(samples))));
      }
      verify(world, samples);
      if (world.random.nextInt(2 * VERSIONS) == 0) {
        world.journal.log("restart the gateway, which leaves it only the stored index");
        world.clients.gateway.killAndRestart();
        verify(world, samples);
      }
    }
    world.clients.switchTo(admin);
    admin.removeTree(World.SCRATCH);
  }

  private static void verify(World world, List<ByteString> samples) throws Exception {
    ByteString table = request(world, "GET", "/v1/ml/samples" + SHARD, "");
    world.journal.check(
        table.equals(sampleTable(samples)), "the sample table of " + SHARD + " is outdated");

    String key = SHARD.substring(Tree.ROOT.length() + 1);
    String items =
        IntStream.range(0, samples.size())
            .mapToObj(i -> "{\"objname\":\"%s\",\"archpath\":\"%s\"}".formatted(key, name(i)))
            .collect(Collectors.joining(",", "{\"strm\":true,\"in\":[", "]}"));
    world.journal.check(
        unpack(request(world, "POST", "/v1/ml/moss" + Tree.ROOT, items)).equals(samples),
        "a batch returned wrong members of " + SHARD);
  }

  private static ByteString request(World world, String method, String target, String body)
      throws Exception {
    S3Client s3 = world.clients.s3(Actor.ADMIN);
    ByteString bytes = ByteString.copyFromUtf8(body);
    return new Reads(world)
        .query(
            s3,
            method + " " + target,
            true,
            () -> s3.gateway().send(Actor.ADMIN, method, target, bytes, Map.of()).body())
        .map(ByteString::copyFrom)
        .orElseThrow();
  }

  /** Returns the response of the route {@code samples}, as docs/reference/batches.md defines it. */
  private static ByteString sampleTable(List<ByteString> samples) {
    ByteBuffer table = ByteBuffer.allocate((samples.size() + 3) * Integer.BYTES);
    table.order(ByteOrder.LITTLE_ENDIAN).putInt(0).putInt(0);
    int block = 0;
    for (ByteString sample : samples) {
      table.putInt(block);
      block += 1 + Math.ceilDiv(sample.size(), TAR_BLOCK_BYTES);
    }
    return ByteString.copyFrom(table.putInt(block).flip());
  }

  private static String name(int sample) {
    return sample + ".bin";
  }

  private static ByteString pack(List<ByteString> samples) throws IOException {
    ByteString.Output archive = ByteString.newOutput();
    try (TarArchiveOutputStream tar = new TarArchiveOutputStream(archive)) {
      for (int i = 0; i < samples.size(); i++) {
        TarArchiveEntry entry = new TarArchiveEntry(name(i));
        entry.setSize(samples.get(i).size());
        entry.setModTime(0);
        tar.putArchiveEntry(entry);
        samples.get(i).writeTo(tar);
        tar.closeArchiveEntry();
      }
    }
    return archive.toByteString();
  }

  private static List<ByteString> unpack(ByteString archive) throws IOException {
    List<ByteString> members = new ArrayList<>();
    try (TarArchiveInputStream tar = new TarArchiveInputStream(archive.newInput())) {
      while (tar.getNextEntry() != null) {
        members.add(ByteString.copyFrom(tar.readAllBytes()));
      }
    }
    return members;
  }
}
