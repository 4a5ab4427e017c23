package io.sandstore.profile;

import io.sandstore.block.GuardedPlacement;
import io.sandstore.block.Placer;
import io.sandstore.component.BlockCodec;
import io.sandstore.component.BlockMedium;
import io.sandstore.component.Component;
import io.sandstore.component.EvictionPolicy;
import io.sandstore.component.PlacementPolicy;
import io.sandstore.host.Host;
import io.sandstore.replication.Profile;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/** The components that a profile names, with their options. Empty where it uses a built-in one. */
public record ChosenComponents(
    Optional<Chosen<BlockMedium.Provider>> medium,
    Optional<Chosen<BlockCodec.Provider>> codec,
    Optional<Chosen<EvictionPolicy.Provider>> eviction,
    Optional<Chosen<PlacementPolicy.Provider>> placement) {

  static final String EVICTION = "eviction";
  static final String PLACEMENT = "placement";
  private static final String LEAST_RECENTLY_USED = "lru";
  private static final String WEIGHTED = "weighted";

  /** Returns true for a profile's key that names a policy. */
  static boolean isPolicy(String key) {
    return key.equals(EVICTION) || key.equals(PLACEMENT);
  }

  /** Returns true for a profile's key that belongs in its {@link OptionLine}. */
  static boolean isOption(String key) {
    return isPolicy(key) || key.matches("(blocks|codec|eviction|placement)\\..*");
  }

  /**
   * Finds the policies and validates all options.
   *
   * @param options by the profile's keys, such as {@code eviction} and {@code codec.level}
   * @throws Refused for an unknown option or an invalid value
   */
  static ChosenComponents of(BlockKind blocks, Map<String, String> options) {
    Map<String, String> left = new TreeMap<>(options);
    ChosenComponents chosen =
        new ChosenComponents(
            blocks.medium().map(provider -> Chosen.take("blocks", provider, left)),
            blocks.codec().map(provider -> Chosen.take("codec", provider, left)),
            policy(EVICTION, EvictionPolicy.Provider.class, LEAST_RECENTLY_USED, left),
            policy(PLACEMENT, PlacementPolicy.Provider.class, WEIGHTED, left));
    if (chosen.placement.isPresent() && !(blocks instanceof FileBlocks)) {
      throw new Refused(
          PLACEMENT,
          "placement = %s is incompatible with blocks = %s: it needs blocks on disk"
              .formatted(chosen.placement.get().provider().name(), blocks.name()));
    }
    if (!left.isEmpty()) {
      String unknown = left.keySet().iterator().next();
      List<String> known =
          chosen.list().stream().map(Profile.Part::key).filter(key -> key.contains(".")).toList();
      throw new Refused(
          unknown,
          "unknown option '%s'; this profile's components have %s"
              .formatted(unknown, known.isEmpty() ? "none" : String.join(", ", known)));
    }
    return chosen;
  }

  private static <P extends Component> Optional<Chosen<P>> policy(
      String key, Class<P> kind, String builtIn, Map<String, String> given) {
    return Optional.ofNullable(given.remove(key))
        .flatMap(name -> new Providers<>(key, kind, List.of(builtIn)).named(name))
        .map(provider -> Chosen.take(key, provider, given));
  }

  /** Lists the policies and every option. */
  List<Profile.Part> list() {
    List<Profile.Part> all = new ArrayList<>();
    medium.ifPresent(chosen -> all.addAll(chosen.list("blocks")));
    codec.ifPresent(chosen -> all.addAll(chosen.list("codec")));
    eviction.ifPresent(chosen -> addPolicy(EVICTION, chosen, all));
    placement.ifPresent(chosen -> addPolicy(PLACEMENT, chosen, all));
    return all;
  }

  private static void addPolicy(String key, Chosen<?> chosen, List<Profile.Part> all) {
    all.add(new Profile.Part(key, chosen.provider().name(), chosen.provider().description()));
    all.addAll(chosen.list(key));
  }

  /** Tries the codec and the policies, which finds a library that their jars lack. */
  void probe() throws IOException {
    try {
      var _ = openEviction().rank(0, 0);
      var _ = placement.map(chosen -> chosen.provider().open(chosen.options()));
      Optional<BlockCodec> opened = openCodec();
      byte[] chunk = new byte[1024];
      if (opened.isPresent()
          && !Arrays.equals(
              chunk, opened.get().decode(opened.get().encode(chunk.clone()), chunk.length))) {
        throw new IOException("the profile's codec does not decode its own output");
      }
    } catch (RuntimeException | LinkageError e) {
      throw new IOException(
          "the profile's codec or policy failed; extensions/ must also have the libraries that it uses: "
              + e,
          e);
    }
  }

  Optional<BlockCodec> openCodec() throws IOException {
    return codec.isEmpty()
        ? Optional.empty()
        : Optional.of(codec.get().provider().open(codec.get().options()));
  }

  /** Opens the placement policy. Only an outside one pays for a thread of its own. */
  Placer openPlacer(Host host) {
    return placement
        .map(chosen -> chosen.provider().open(chosen.options()))
        .map(
            policy ->
                policy instanceof BySizePlacement ? policy : new GuardedPlacement(host, policy))
        .map(Placer::new)
        .orElse(Placer.DEFAULT);
  }

  EvictionPolicy openEviction() {
    return eviction
        .map(chosen -> chosen.provider().open(chosen.options()))
        .orElse(EvictionPolicy.LEAST_RECENTLY_USED);
  }
}
