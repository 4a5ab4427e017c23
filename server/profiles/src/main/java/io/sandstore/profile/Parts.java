package io.sandstore.profile;

import io.sandstore.block.ReplicatedBlocks;
import io.sandstore.component.BlockCodec;
import io.sandstore.component.BlockMedium;
import io.sandstore.replication.Profile;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * What a profile is made of. Parts that together could not keep what they promise are refused.
 *
 * @param log what orders commands, which keeps them in {@code store}
 * @param blocks what keeps bytes, whose copies are made as {@code copies} says
 * @param reads who answers reads
 */
public record Parts(LogKind log, Store store, BlockKind blocks, Copies copies, Reads reads) {

  /** Where the log keeps its commands. */
  public enum Store {
    FILE("commands are fsynced before they are acknowledged"),
    MEMORY("commands are in the memory of several processes, and on no disk");

    private final String meaning;

    Store(String meaning) {
      this.meaning = meaning;
    }
  }

  /** How a block's copies are made. */
  public enum Copies {
    STAR("the node that receives a block sends it to all replicas in parallel: one hop"),
    CHAIN("each replica forwards a block to the next: no node sends more than one copy");

    private final String meaning;

    Copies(String meaning) {
      this.meaning = meaning;
    }
  }

  /** Who answers reads. */
  public enum Reads {
    PRIMARY("the primary serves all metadata reads"),
    EVERYONE(
        "every node serves metadata reads after confirming that"
            + " it is up to date, which spreads the read load");

    private final String meaning;

    Reads(String meaning) {
      this.meaning = meaning;
    }
  }

  /** The keys by which a profile chooses, in the order in which they are shown. */
  static final List<String> KEYS =
      List.of("log", "store", "metadata", "blocks", "codec", "replicas", "copies", "reads");

  /**
   * @throws IllegalArgumentException with the reason why these do not go together
   */
  public Parts {
    String with = "log = " + log.name();
    require(
        store == log.store(),
        "store",
        "is incompatible with %s, which stores its commands in %s"
            .formatted(with, word(log.store())),
        word(store));
    require(
        blocks.survivesRestart() || !log.survivesRestart(),
        "blocks",
        ("is incompatible with %s: after a power loss the log"
                + " would list files whose fsynced data is gone")
            .formatted(with),
        blocks.name());
    require(
        log.survivesRestart() || !blocks.survivesRestart(),
        "blocks",
        ("is incompatible with %s: after a power loss the blocks on"
                + " disk would belong to no file and would fill the disks")
            .formatted(with),
        blocks.name());
    require(
        blocks.copies().contains(copies),
        "copies",
        "is incompatible with blocks = %s, which replicates by %s"
            .formatted(blocks.name(), listed(blocks.copies().stream().map(Parts::word).toList())),
        word(copies));
    require(
        reads == Reads.PRIMARY || log.everyoneReads(),
        "reads",
        ("is incompatible with %s: members other than the primary cannot"
                + " confirm that they are up to date and would serve stale reads")
            .formatted(with),
        word(reads));
  }

  private static void require(boolean condition, String key, String otherwise, String value) {
    if (!condition) {
      throw new Refused(key, "%s = %s %s".formatted(key, value, otherwise));
    }
  }

  /**
   * Chooses by words. Where nothing is said, the store is the log's, copies are a star, and the
   * primary answers reads.
   *
   * @param words by {@link #KEYS}
   * @throws IllegalArgumentException with what to write instead
   */
  static Parts of(Map<String, String> words) {
    LogKind log = chosen(words, "log", named(Kinds.LOGS, LogKind::name));
    BlockKind blocks = withCodec(blocks(words), words.get("codec"));
    Map<String, Store> stores = named(List.of(Store.values()), Parts::word);
    Map<String, Copies> copies = named(List.of(Copies.values()), Parts::word);
    Map<String, Reads> reads = named(List.of(Reads.values()), Parts::word);
    reads.put("leader", Reads.PRIMARY); // as Raft says
    return new Parts(
        words.containsKey("metadata") ? withMetadata(log, words) : log,
        words.containsKey("store") ? chosen(words, "store", stores) : log.store(),
        words.containsKey("replicas") ? withReplicas(blocks, words) : blocks,
        words.containsKey("copies") ? chosen(words, "copies", copies) : Copies.STAR,
        words.containsKey("reads") ? chosen(words, "reads", reads) : Reads.PRIMARY);
  }

  private static BlockKind blocks(Map<String, String> words) {
    Map<String, BlockKind> builtIn = named(Kinds.BLOCKS, BlockKind::name);
    return Optional.ofNullable(words.get("blocks"))
        .flatMap(new Providers<>("blocks", BlockMedium.Provider.class, builtIn.keySet())::named)
        .<BlockKind>map(MediumBlocks::new)
        .orElseGet(() -> chosen(words, "blocks", builtIn));
  }

  private static BlockKind withCodec(BlockKind blocks, @Nullable String name) {
    Optional<BlockCodec.Provider> codec =
        name == null
            ? Optional.empty()
            : new Providers<>("codec", BlockCodec.Provider.class, List.of("none")).named(name);
    if (codec.isEmpty()) {
      return blocks;
    }
    Optional<BlockKind> kind = blocks.withCodec(codec.get());
    require(
        kind.isPresent(),
        "codec",
        "is incompatible with blocks = %s, which stores nothing on disk".formatted(blocks.name()),
        codec.get().name());
    return kind.orElseThrow();
  }

  private static LogKind withMetadata(LogKind log, Map<String, String> words) {
    String engine = chosen(words, "metadata", named(List.of("heap", "rocksdb"), word -> word));
    if (engine.equals("heap")) {
      return log;
    }
    require(
        log instanceof RaftLogKind,
        "metadata",
        "is incompatible with log = %s, which stores nothing on disk".formatted(log.name()),
        engine);
    return RocksDbLogKind.INSTANCE;
  }

  private static BlockKind withReplicas(BlockKind blocks, Map<String, String> words) {
    int count = chosen(words, "replicas", named(List.of(1, 2, 3), String::valueOf));
    Optional<BlockKind> kind = blocks.withReplicas(count);
    require(
        kind.isPresent(),
        "replicas",
        "is incompatible with blocks = %s, which always has %d"
            .formatted(blocks.name(), blocks.replicas()),
        Integer.toString(count));
    return kind.orElseThrow();
  }

  /**
   * Returns these parts with another number of replicas.
   *
   * @throws IllegalArgumentException if the blocks do not support that number
   */
  Parts withReplicas(String count) {
    return new Parts(log, store, withReplicas(blocks, Map.of("replicas", count)), copies, reads);
  }

  private static <T> T chosen(Map<String, String> words, String key, Map<String, T> choices) {
    String word = words.get(key);
    if (word == null) {
      throw new Refused(
          key, "%s is missing: set it to %s".formatted(key, listed(choices.keySet())));
    }
    T choice = choices.get(word);
    if (choice == null) {
      throw new Refused(
          key, "%s must be %s, not '%s'".formatted(key, listed(choices.keySet()), word));
    }
    return choice;
  }

  private static <T> Map<String, T> named(List<T> choices, Function<T, String> name) {
    Map<String, T> named = new LinkedHashMap<>();
    choices.forEach(choice -> named.put(name.apply(choice), choice));
    return named;
  }

  private static String listed(Collection<String> words) {
    return String.join(" or ", words);
  }

  private static String word(Enum<?> choice) {
    return choice.name().toLowerCase(Locale.ROOT);
  }

  /** What was chosen, in the order of {@link #KEYS}. */
  List<Profile.Part> list() {
    List<Profile.Part> parts = new ArrayList<>();
    parts.add(new Profile.Part("log", log.name(), log.promise()));
    parts.add(new Profile.Part("store", word(store), store.meaning));
    parts.add(new Profile.Part("blocks", blocks.name(), blocks.promise()));
    // Deployments store this list, and earlier releases reject these keys.
    if (log instanceof RocksDbLogKind) {
      parts.add(
          new Profile.Part(
              "metadata", "rocksdb", "metadata is on disk, so only blocks take heap, not files"));
    }
    blocks
        .codec()
        .ifPresent(
            codec -> parts.add(new Profile.Part("codec", codec.name(), codec.description())));
    if (blocks.replicas() != ReplicatedBlocks.COPIES) {
      parts.add(
          new Profile.Part(
              "replicas",
              Integer.toString(blocks.replicas()),
              "fewer than the default of three, for data that can be recomputed"));
    }
    parts.add(new Profile.Part("copies", word(copies), copies.meaning));
    parts.add(new Profile.Part("reads", word(reads), reads.meaning));
    return List.copyOf(parts);
  }

  /**
   * Chooses by a line, as {@link io.sandstore.replication.Profile#line} makes it.
   *
   * @throws IllegalArgumentException with what to write instead
   */
  static Parts of(String line) {
    Map<String, String> words = new LinkedHashMap<>();
    for (String part : line.split(",", KEYS.size() + 1)) {
      int colon = part.indexOf(':');
      String key = colon < 0 ? part : part.substring(0, colon);
      if (colon < 0 || !KEYS.contains(key) || words.put(key, part.substring(colon + 1)) != null) {
        throw new IllegalArgumentException(
            "'%s' must give each of %s once, as in log:raft,blocks:files".formatted(line, KEYS));
      }
    }
    return of(words);
  }
}
