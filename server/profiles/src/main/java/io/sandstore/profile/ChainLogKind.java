package io.sandstore.profile;

import io.sandstore.chain.ChainLog;
import io.sandstore.chain.ChainView;
import io.sandstore.chain.Timing;
import io.sandstore.host.Disk;
import io.sandstore.replication.CommandLog;
import io.sandstore.replication.Settings;
import io.sandstore.replication.Site;
import io.sandstore.replication.StateMachine;
import io.sandstore.replication.Succession;
import io.sandstore.replication.Views;
import io.sandstore.wire.Configuration;
import io.sandstore.wire.Identity;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.random.RandomGenerator;

/** {@code log = chain}: a chain of processes orders commands and keeps them in memory. */
final class ChainLogKind implements LogKind {

  private static final Settings.Key BEAT =
      new Settings.Key(
          "SANDSTORE_CHAIN_BEAT_MS",
          100,
          Settings.Unit.MILLISECONDS,
          "heartbeat interval between chain members");

  private static final Settings.Key LEASE =
      new Settings.Key(
          "SANDSTORE_CHAIN_LEASE_MS",
          700,
          Settings.Unit.MILLISECONDS,
          "timeout after which an unresponsive member is removed from the chain");

  /** A member that is waited for longer outlasts what clients wait for. */
  private static final Duration LEASE_MAX = Duration.ofSeconds(10);

  /** How much slower another member's clock may run: what a lease allows for. */
  private static final int CLOCK_DRIFT_PERCENT = 10;

  @Override
  public String name() {
    return "chain";
  }

  @Override
  public String form() {
    return "log of a chain in memory";
  }

  @Override
  public String promise() {
    return "acknowledged metadata is in the memory of all members and on no"
        + " disk: any f of f+1 processes may fail, together or in sequence";
  }

  @Override
  public boolean survivesRestart() {
    return false;
  }

  @Override
  public int mayLose(int members) {
    return members - 1;
  }

  @Override
  public Parts.Store store() {
    return Parts.Store.MEMORY;
  }

  @Override
  public boolean everyoneReads() {
    return true;
  }

  @Override
  public boolean needsViews() {
    return true;
  }

  @Override
  public int membersMax() {
    return ChainView.MEMBERS_MAX;
  }

  @Override
  public List<Settings.Key> keys() {
    return List.of(BEAT, LEASE);
  }

  @Override
  public void check(Settings settings) {
    Duration lease = settings.time(LEASE);
    Duration beat = settings.time(BEAT);
    if (beat.multipliedBy(3).compareTo(lease) > 0 || lease.compareTo(LEASE_MAX) > 0) {
      throw new IllegalArgumentException(
          ("SANDSTORE_CHAIN_LEASE_MS (%d) must be at least three times"
                  + " SANDSTORE_CHAIN_BEAT_MS (%d) and at most %d, so that one lost"
                  + " heartbeat does not remove a member and clients outlast a failover")
              .formatted(lease.toMillis(), beat.toMillis(), LEASE_MAX.toMillis()));
    }
  }

  @Override
  public Succession begin(
      Views views, String cluster, Configuration founders, Succession.Ended ended)
      throws IOException, InterruptedException {
    return ChainView.begin(views, cluster, founders, ended);
  }

  @Override
  public CommandLog log(Site site, StateMachine machine, boolean everyoneReads) throws IOException {
    Settings settings = site.settings();
    Timing timing = new Timing(settings.time(BEAT), settings.time(LEASE), CLOCK_DRIFT_PERCENT);
    return new ChainLog(site, timing, everyoneReads, machine);
  }

  @Override
  public void setAside(Disk disk) {
    // Nothing of the log is on the disk.
  }

  @Override
  public void dropAside(Disk disk) {
    // Nothing of the log is on the disk.
  }

  @Override
  public Optional<String> holdings(Disk disk) {
    return Optional.empty();
  }

  @Override
  public Optional<String> holdingsAside(Disk disk) {
    return Optional.empty();
  }

  @Override
  public void standAlone(Disk disk, RandomGenerator random, Identity identity) throws IOException {
    throw new IOException("the chain log is in memory only: a stopped node has no log to read");
  }
}
