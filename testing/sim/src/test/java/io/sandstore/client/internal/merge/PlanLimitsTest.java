package io.sandstore.client.internal.merge;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.MergeOptions;
import io.sandstore.client.MergePlan;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Undo;
import io.sandstore.client.Workspaces;
import io.sandstore.client.internal.tree.AtomicFile;
import io.sandstore.sim.Simulated;
import io.sandstore.workspaces.git.GitMerge;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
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
          client.mkdirs("/src/.git");
          new AtomicFile(client, "/src/.gitignore").write("*.o".getBytes(StandardCharsets.UTF_8));
          new Workspaces(client).create("/src", "/w", Optional.empty());
          action.run();
        });
  }

  private void add(String prefix, int from, int end, String suffix) throws IOException {
    for (int i = from; i < end; i++) {
      client.symlink("target", prefix + i + suffix);
    }
  }

  private MergePlan plan() throws IOException {
    return promoter.plan("/w", "/src", MergeOptions.DEFAULT);
  }

  @Test
  void oneChangeTooManyFailsThePlan() throws Exception {
    run(
        () -> {
          add("/w/", 0, 8, "");
          assertThat(plan().changes()).hasSize(8);
          add("/w/", 8, 9, "");
          assertThatThrownBy(this::plan).hasMessageContaining("more than 8");
        });
  }

  @Test
  void tooManyChangesOfTheSourceAreLeftOut() throws Exception {
    run(
        () -> {
          add("/w/ours", 0, 1, "");
          add("/src/", 0, 3, "");
          assertThat(plan().notes()).isEmpty();
          add("/src/", 3, 4, "");
          assertThat(plan().notes()).singleElement().asString().contains("more than 3 paths");
          promoter.merge(plan());
          assertThat(client.readdir("/src")).hasSize(7);
        });
  }

  @Test
  void largeNewDirectoryCannotBeReviewedButMergesWithoutAVersion() throws Exception {
    run(
        () -> {
          client.mkdir("/w/new", 0755);
          add("/w/new/", 0, 4, "");
          add("/w/z", 0, 1, "");
          assertThat(plan().changes()).hasSize(6);
          add("/w/new/", 4, 5, "");
          assertThatThrownBy(this::plan).hasMessageContaining("new has more than 4 entries");
          promoter.merge("/w", "/src", Optional.empty());
          assertThat(client.readdir("/src/new")).hasSize(5);
          assertThat(client.readlink("/src/z0")).isEqualTo("target");
        });
  }

  @Test
  void largeIgnoredDirectoryDoesNotPreventAReview() throws Exception {
    run(
        () -> {
          client.mkdir("/w/cache.o", 0755);
          add("/w/cache.o/", 0, 20, "");
          add("/w/z", 0, 1, "");
          MergePlan plan = plan();
          assertThat(plan.ignored()).map(MergePlan.Ignored::path).containsExactly("cache.o");
          promoter.merge(plan);
          assertThat(client.readdir("/src")).hasSize(3);
        });
  }

  @Test
  void directivesAreBoundedByTheSizeOfACommand() throws Exception {
    run(
        () -> {
          promoter = new Promoter(client, new GitMerge());
          // Each directive takes 256 bytes.
          int fitting = PromotionSender.DIRECTIVE_BYTES_MAX / 256;
          String suffix = "x".repeat(229) + ".o";
          add("/w/", 1000, 1001 + fitting, suffix);
          assertThat(plan().notes()).singleElement().asString().contains("too many ignored");
          assertThatThrownBy(() -> promoter.merge(plan())).hasMessageContaining("at most 204800");
          client.unlink("/w/1000" + suffix);
          promoter.merge(plan());
          assertThat(client.readdir("/src")).hasSize(2);
        });
  }
}
