package io.sandstore.client.internal.merge;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.MergeOptions;
import io.sandstore.client.MergePlan;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Undo;
import io.sandstore.client.Workspaces;
import io.sandstore.sim.Simulated;
import io.sandstore.wire.CloneChange;
import io.sandstore.workspaces.git.GitMerge;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** The bounds of a merge plan. */
class PlanLimitsTest {
  private static final ChangeListing.Limits SMALL = new ChangeListing.Limits(8, 4, 3);

  private SandstoreClient client;
  private Promoter promoter;

  private interface Action {
    void run() throws Exception;
  }

  private void run(Action action) throws Exception {
    Simulated.cluster(
        (_, admin) -> {
          client = admin;
          promoter = new Promoter(client, new GitMerge(), SMALL, 0, Undo.Mode.SNAPSHOT);
          client.mkdir("/src", 0755);
          new Workspaces(client).create("/src", "/w", Optional.empty());
          action.run();
        });
  }

  private void add(String prefix, int from, int end) throws IOException {
    for (int i = from; i < end; i++) {
      client.symlink("target", prefix + i);
    }
  }

  private MergePlan plan() throws IOException {
    return promoter.plan("/w", "/src", MergeOptions.DEFAULT);
  }

  private List<String> listedPaths() throws IOException {
    return ((PlanView) promoter.ownChanges("/w", "/src"))
        .planned.listing.all().stream().map(CloneChange::getPath).toList();
  }

  @Test
  void oneChangeTooManyFailsThePlan() throws Exception {
    run(
        () -> {
          add("/w/", 0, 8);
          assertThat(plan().changes()).hasSize(8);
          add("/w/", 8, 9);
          assertThatThrownBy(this::plan).hasMessageContaining("more than 8");
        });
  }

  @Test
  void tooManyChangesOfTheSourceAreLeftOut() throws Exception {
    run(
        () -> {
          add("/w/ours", 0, 1);
          add("/src/", 0, 3);
          assertThat(listedPaths()).containsExactly("0", "1", "2", "ours0");
          add("/src/", 3, 4);
          assertThat(listedPaths()).containsExactly("ours0");
          promoter.merge(plan());
          assertThat(client.readdir("/src")).hasSize(5);
        });
  }

  @Test
  void largeNewDirectoryCannotBeReviewedButMergesWithoutAVersion() throws Exception {
    run(
        () -> {
          client.mkdir("/w/new", 0755);
          add("/w/new/", 0, 4);
          add("/w/z", 0, 1);
          assertThat(plan().changes()).hasSize(6);
          add("/w/new/", 4, 5);
          assertThatThrownBy(this::plan).hasMessageContaining("new has more than 4 entries");
          promoter.merge("/w", "/src", Optional.empty());
          assertThat(client.readdir("/src/new")).hasSize(5);
          assertThat(client.readlink("/src/z0")).isEqualTo("target");
        });
  }
}
