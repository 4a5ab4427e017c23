package io.sandstore.profile;

import io.sandstore.component.BlockCodec;
import io.sandstore.component.BlockMedium;
import io.sandstore.component.EvictionPolicy;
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
    Optional<Chosen<EvictionPolicy.Provider>> eviction) {

  static final String EVICTION = "eviction";
  private static final String LEAST_RECENTLY_USED = "lru";

  /** Returns true for a profile's key that belongs in its {@link OptionLine}. */
  static boolean isOption(String key) {
    return key.matches("eviction|(blocks|codec|eviction)\\..*");
  }

  /**
   * Finds the eviction policy and validates all options.
   *
   * @param options by the profile's keys, such as {@code eviction} and {@code codec.level}
   * @throws Refused for an unknown option or an invalid value
   */
  static ChosenComponents of(BlockKind blocks, Map<String, String> options) {
    Map<String, String> left = new TreeMap<>(options);
    Optional<EvictionPolicy.Provider> policy =
        Optional.ofNullable(left.remove(EVICTION))
            .flatMap(
                name ->
                    new Providers<>(
                            EVICTION, EvictionPolicy.Provider.class, List.of(LEAST_RECENTLY_USED))
                        .named(name));
    ChosenComponents chosen =
        new ChosenComponents(
            blocks.medium().map(provider -> Chosen.take("blocks", provider, left)),
            blocks.codec().map(provider -> Chosen.take("codec", provider, left)),
            policy.map(provider -> Chosen.take(EVICTION, provider, left)));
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

  /** Lists the eviction policy and every option. */
  List<Profile.Part> list() {
    List<Profile.Part> all = new ArrayList<>();
    medium.ifPresent(chosen -> all.addAll(chosen.list("blocks")));
    codec.ifPresent(chosen -> all.addAll(chosen.list("codec")));
    eviction.ifPresent(
        chosen -> {
          all.add(
              new Profile.Part(
                  EVICTION, chosen.provider().name(), chosen.provider().description()));
          all.addAll(chosen.list(EVICTION));
        });
    return all;
  }

  /** Calls the codec and the policy once, which finds a library that their jars lack. */
  void probe() throws IOException {
    try {
      var _ = openEviction().rank(0, 0);
      Optional<BlockCodec> opened = openCodec();
      byte[] chunk = new byte[1024];
      if (opened.isPresent()
          && !Arrays.equals(
              chunk, opened.get().decode(opened.get().encode(chunk.clone()), chunk.length))) {
        throw new IOException("the profile's codec does not decode its own output");
      }
    } catch (RuntimeException | LinkageError e) {
      throw new IOException(
          "the profile's codec or eviction policy failed; extensions/ must also have the libraries that it uses: "
              + e,
          e);
    }
  }

  Optional<BlockCodec> openCodec() throws IOException {
    return codec.isEmpty()
        ? Optional.empty()
        : Optional.of(codec.get().provider().open(codec.get().options()));
  }

  EvictionPolicy openEviction() {
    return eviction
        .map(chosen -> chosen.provider().open(chosen.options()))
        .orElse(EvictionPolicy.LEAST_RECENTLY_USED);
  }
}
