package io.sandstore.chaos.mixed;

import io.sandstore.replication.Profile;
import java.util.List;

/** Runs the seed's profile with {@code codec = zstd}. Half of all contents are compressible. */
final class CodecFeature implements Feature {

  @Override
  public int period() {
    return 1200;
  }

  @Override
  public boolean supports(String profile) {
    return Profile.named(profile).survivesRestart();
  }

  @Override
  public List<String> profileLines() {
    return List.of("codec = zstd");
  }

  @Override
  public void run(World world) throws Exception {
    world.audit(world.scope);
  }
}
