package io.sandstore.sim;

import static io.sandstore.component.BlockMedium.BLOCK_BYTES_MAX;
import static io.sandstore.sim.BrokenRule.require;

import io.sandstore.component.BlockMedium;
import io.sandstore.host.Disk;
import io.sandstore.host.Host;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Random;
import java.util.TreeSet;

/** Checks the rules of {@link BlockMedium} that need no faults, on a simulated or a real disk. */
final class MediumContract {

  private static final int[] LENGTHS = {1, 511, 4096, 4097, 70_000, BLOCK_BYTES_MAX};
  private static final long[] IDS = {1, 255, 256, 1L << 32, (1L << 32) + 1, Long.MAX_VALUE};
  private static final int LISTED_IDS = 300;

  private interface Rule {
    void check(String name, MediumCalls calls) throws IOException, InterruptedException;
  }

  private final BlockMedium.Provider provider;
  private final Map<String, String> options;
  private final Host host;
  private final Disk disk;
  private final Random random;

  /**
   * @param disk an empty one
   */
  MediumContract(
      BlockMedium.Provider provider, Map<String, String> options, Host host, Disk disk, long seed) {
    this.provider = provider;
    this.options = options;
    this.host = host;
    this.disk = disk;
    this.random = new Random(seed);
  }

  void check() {
    check("StartsEmpty", options, this::startsEmpty);
    check("ReadsWrites", options, this::readsWrites);
    check("ReadsRanges", options, this::readsRanges);
    check("Replaces", options, this::replaces);
    check("Deletes", options, this::deletes);
    check("ListsAll", options, this::listsAll);
    byte[] kept = new byte[100_000];
    random.nextBytes(kept);
    check("Reopens", options, (_, calls) -> calls.write(3, kept));
    check("Reopens", options, (rule, calls) -> calls.requireBlock(rule, 3, kept));
    Map<String, String> other = ProviderContract.defaults(provider);
    check("AnyOptions", other, (rule, calls) -> calls.requireBlock(rule, 3, kept));
    check("ThreadSafe", options, this::isThreadSafe);
  }

  /** Each rule opens the medium again, and finds the blocks of the earlier ones. */
  private void check(String name, Map<String, String> chosen, Rule rule) {
    BrokenRule.check(
        name,
        () -> {
          try (BlockMedium medium = provider.open(host, disk, chosen)) {
            rule.check(name, new MediumCalls(medium, random));
            medium.sync();
          }
        });
  }

  private void startsEmpty(String rule, MediumCalls calls) throws IOException {
    require(calls.listAll().isEmpty(), rule, "it lists blocks on an empty disk");
    calls.requireAbsent(rule, 1);
    calls.medium().sync();
    calls.medium().delete(1);
  }

  private void readsWrites(String rule, MediumCalls calls) throws IOException {
    List<byte[]> blocks = Arrays.stream(LENGTHS).mapToObj(calls::randomBytes).toList();
    for (int i = 0; i < IDS.length; i++) {
      calls.write(IDS[i], blocks.get(i));
      calls.requireBlock(rule, IDS[i], blocks.get(i));
    }
    calls.medium().sync();
    for (int i = 0; i < IDS.length; i++) {
      calls.requireBlock(rule, IDS[i], blocks.get(i));
    }
  }

  private void readsRanges(String rule, MediumCalls calls) throws IOException {
    int size = 200_000;
    byte[] block = calls.randomBytes(size);
    calls.write(10, block);
    calls.write(11, calls.randomBytes(size));
    for (int offset : new int[] {0, 1, 4095, random.nextInt(size), size - 1, size, size + 5000}) {
      for (int length : new int[] {0, 1, 4097, size}) {
        byte[] expected =
            Arrays.copyOfRange(block, Math.min(offset, size), Math.min(offset + length, size));
        require(
            calls.read(10, offset, length).filter(b -> Arrays.equals(b, expected)).isPresent(),
            rule,
            "reading %d bytes at offset %d of a block of %d bytes must return %d of its bytes",
            length,
            offset,
            size,
            expected.length);
      }
    }
    require(
        calls.read(12, 0, 0).isEmpty(),
        rule,
        "reading an absent block into an empty buffer must return -1");
  }

  private void replaces(String rule, MediumCalls calls) throws IOException {
    for (int length : new int[] {9000, 100, 20_000, 20_000, 1}) {
      byte[] block = calls.randomBytes(length);
      calls.write(20, block);
      calls.requireBlock(rule, 20, block);
      if (length > 10_000) {
        calls.medium().sync();
      }
    }
  }

  private void deletes(String rule, MediumCalls calls) throws IOException {
    for (boolean synced : new boolean[] {true, false}) {
      byte[] block = calls.randomBytes(5000);
      calls.write(30, block);
      calls.requireBlock(rule, 30, block);
      if (synced) {
        calls.medium().sync();
      }
      calls.medium().delete(30);
      calls.requireAbsent(rule, 30);
      require(!calls.listAll().contains(30L), rule, "list returns the deleted block 30");
      calls.medium().delete(30);
      calls.medium().sync();
    }
  }

  private void listsAll(String rule, MediumCalls calls) throws IOException {
    calls.medium().delete(30); // A deleted block may have reappeared.
    NavigableSet<Long> ids = new TreeSet<>(List.of(10L, 11L, 20L));
    Arrays.stream(IDS).forEach(ids::add);
    List<Long> more = new ArrayList<>();
    for (int i = 0; i < LISTED_IDS; i++) {
      more.add(i % 3 == 0 ? random.nextLong(1000, Long.MAX_VALUE) : 1000 + i);
    }
    Collections.shuffle(more, random);
    for (long id : more) {
      calls.write(id, new byte[] {1});
      ids.add(id);
    }
    for (long after : new long[] {0, 1, 254, 1100, 1L << 32, Long.MAX_VALUE - 1, Long.MAX_VALUE}) {
      for (int limit : new int[] {1, 7, 100, 10_000}) {
        long[] expected =
            ids.tailSet(after, false).stream().limit(limit).mapToLong(i -> i).toArray();
        long[] listed = calls.medium().list(after, limit);
        int at = Arrays.mismatch(listed, expected);
        if (at >= 0) {
          throw new BrokenRule(
              rule,
              "element %d of list(%d, %d) is %s, but must be %s"
                  .formatted(at, after, limit, element(listed, at), element(expected, at)));
        }
      }
    }
    for (long id : more) {
      calls.medium().delete(id);
    }
  }

  private static String element(long[] ids, int at) {
    return at < ids.length ? Long.toString(ids[at]) : "absent";
  }

  private void isThreadSafe(String rule, MediumCalls calls) throws InterruptedException {
    Tasks.run(host.threads(), rule, new MediumLoad(1L << 20).tasks(calls, 200, true));
  }
}
