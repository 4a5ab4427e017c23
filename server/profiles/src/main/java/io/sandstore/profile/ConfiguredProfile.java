package io.sandstore.profile;

import io.sandstore.component.EvictionPolicy;
import io.sandstore.host.Disk;
import io.sandstore.replication.BlockPlane;
import io.sandstore.replication.CommandLog;
import io.sandstore.replication.Profile;
import io.sandstore.replication.Settings;
import io.sandstore.replication.Site;
import io.sandstore.replication.SortedStore;
import io.sandstore.replication.StateMachine;
import io.sandstore.replication.Succession;
import io.sandstore.replication.Views;
import io.sandstore.wire.Configuration;
import io.sandstore.wire.Identity;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * A profile that somebody wrote: a log, blocks, and what their settings are by default.
 *
 * @param description what it is for, in its author's words; may be empty
 * @param made what it is made of
 * @param keys of the log and of the blocks, with this profile's defaults
 */
public record ConfiguredProfile(
    String name,
    String description,
    Parts made,
    List<Settings.Key> keys,
    Map<String, String> ofNodes)
    implements Profile {

  public ConfiguredProfile {
    keys = List.copyOf(keys);
    ofNodes = Map.copyOf(ofNodes);
  }

  /**
   * Makes one.
   *
   * @param tuning defaults of settings, by key; of this profile's parts, or of any node
   * @throws IllegalArgumentException if there is no such setting, or it has no such value, alone or
   *     beside the others
   */
  static ConfiguredProfile of(
      String name, String description, Parts parts, Map<String, String> tuning) {
    Map<String, String> left = new TreeMap<>(tuning);
    List<Settings.Key> keys = keysOf(parts);
    keys.replaceAll(key -> tuned(key, left.remove(key.name())));
    for (String key : left.keySet()) {
      if (!NODE_KEYS.contains(key)) {
        throw new Refused(
            key,
            ("unknown setting %s; log = %s and blocks ="
                    + " %s accept %s, and every node accepts %s")
                .formatted(
                    key,
                    parts.log().name(),
                    parts.blocks().name(),
                    keys.stream().map(Settings.Key::name).toList(),
                    NODE_KEYS));
      }
    }
    ConfiguredProfile profile = new ConfiguredProfile(name, description, parts, keys, left);
    profile.check(Settings.of(keys, Map.of()));
    return profile;
  }

  private static List<Settings.Key> keysOf(Parts parts) {
    List<Settings.Key> keys = new ArrayList<>(parts.log().keys());
    keys.addAll(parts.blocks().keys());
    return keys;
  }

  @Override
  public Set<String> tuned() {
    // By identity: a key that the file sets is a copy, even if its value is the default.
    Set<Settings.Key> untouched = Collections.newSetFromMap(new IdentityHashMap<>());
    untouched.addAll(keysOf(made));
    Set<String> names = new TreeSet<>(ofNodes.keySet());
    keys.stream().filter(key -> !untouched.contains(key)).forEach(key -> names.add(key.name()));
    return names;
  }

  private static Settings.Key tuned(Settings.Key key, @Nullable String value) {
    if (value == null) {
      return key;
    }
    try {
      return key.withStandard(value);
    } catch (IllegalArgumentException e) {
      throw new Refused(key.name(), String.valueOf(e.getMessage()));
    }
  }

  /** True if both are made of the same, and tuned alike. */
  boolean isAs(ConfiguredProfile other) {
    return made.equals(other.made) && keys.equals(other.keys) && ofNodes.equals(other.ofNodes);
  }

  @Override
  public List<Part> parts() {
    return made.list();
  }

  @Override
  public List<String> promises() {
    List<String> promises = new ArrayList<>();
    promises.add(made.log().promise());
    promises.add(made.blocks().promise());
    promises.add("a read sees every change that was acknowledged before it started");
    promises.add(
        survivesRestart()
            ? "if all nodes stop or lose power at once, nothing acknowledged is lost"
            : "if all nodes stop or lose power at once, everything is lost: the nodes"
                + " bootstrap a new cluster, and clients of the old one get ESTALE");
    return promises;
  }

  @Override
  public int mayLose(int members) {
    return Math.min(made.log().mayLose(members), made.blocks().mayLose(members));
  }

  /** Who answers reads is no part of it: members need not agree on that. */
  @Override
  public String form() {
    String form = made.log().form() + "; " + made.blocks().form();
    return made.copies() == Parts.Copies.STAR ? form : form + "; copies down a chain";
  }

  @Override
  public boolean survivesRestart() {
    return made.log().survivesRestart();
  }

  @Override
  public int membersMax() {
    return made.log().membersMax();
  }

  @Override
  public boolean isResizable() {
    return made.log() instanceof RaftLogKind && made.blocks() instanceof FileBlocks;
  }

  @Override
  public boolean needsViews() {
    return made.log().needsViews();
  }

  @Override
  public Succession begin(
      Views views, String cluster, Configuration founders, Succession.Ended ended)
      throws IOException, InterruptedException {
    return made.log().begin(views, cluster, founders, ended);
  }

  @Override
  public boolean readsEverywhere() {
    return made.reads() == Parts.Reads.EVERYONE;
  }

  @Override
  public boolean givesLeases() {
    return made.log().promises();
  }

  @Override
  public void check(Settings settings) {
    made.log().check(settings);
    made.blocks().check(settings);
  }

  @Override
  public BlockPlane blocks(Site site) throws IOException {
    return made.blocks().blocks(site, made.copies(), components());
  }

  /** Returns the components that this profile names, with their options. */
  public ChosenComponents components() {
    return ChosenComponents.of(made.blocks(), OptionLine.parse(ofNodes.getOrDefault(OPTIONS, "")));
  }

  @Override
  public List<Part> options() {
    return components().list();
  }

  @Override
  public ConfiguredProfile withOptions(String line) {
    return withOptions(OptionLine.parse(line));
  }

  ConfiguredProfile withOptions(Map<String, String> options) {
    var _ = ChosenComponents.of(made.blocks(), options);
    Map<String, String> variables = new TreeMap<>(ofNodes);
    // Earlier releases reject the variable, so it is set only if needed.
    variables.compute(OPTIONS, (_, _) -> options.isEmpty() ? null : OptionLine.format(options));
    return new ConfiguredProfile(name, description, made, keys, variables);
  }

  @Override
  public void probeComponents() throws IOException {
    components().probe();
  }

  @Override
  public EvictionPolicy eviction() {
    return components().openEviction();
  }

  @Override
  public Optional<SortedStore> metadata(Site site) throws IOException {
    return made.log().metadata(site);
  }

  @Override
  public CommandLog log(Site site, StateMachine machine) throws IOException {
    return made.log().log(site, machine, readsEverywhere());
  }

  @Override
  public void setAside(Disk disk) throws IOException {
    made.log().setAside(disk);
  }

  @Override
  public void dropAside(Disk disk) throws IOException {
    made.log().dropAside(disk);
  }

  @Override
  public Optional<String> holdings(Disk disk) throws IOException {
    return made.log().holdings(disk);
  }

  @Override
  public Optional<String> holdingsAside(Disk disk) throws IOException {
    return made.log().holdingsAside(disk);
  }

  @Override
  public void standAlone(Disk disk, RandomGenerator random, Identity identity) throws IOException {
    made.log().standAlone(disk, random, identity);
  }
}
