package io.sandstore.integration.defaults;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.sandstore.client.DirectoryPage;
import io.sandstore.client.Workspaces;
import io.sandstore.integration.TestCluster;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** The command line, the console, MCP and the gateway do the same to a clone of a repository. */
class WorkspaceContractTest {

  private static final ObjectMapper JSON = new ObjectMapper();

  enum Front {
    COMMANDS {
      @Override
      void create(String source, String clone) throws Exception {
        fronts.command("clone", source, clone);
      }

      @Override
      void merge(String clone) throws Exception {
        fronts.command("workspace", "review", clone);
        fronts.command("workspace", "merge", clone);
      }

      @Override
      void discard(String clone) throws Exception {
        fronts.command("workspace", "discard", clone);
      }
    },
    CONSOLE {
      @Override
      void create(String source, String clone) throws Exception {
        fronts.console("POST", "workspaces/create?path=" + source + "&to=" + clone);
      }

      @Override
      void merge(String clone) throws Exception {
        String plan = fronts.console("GET", "workspaces/plan?path=" + clone).get("id").asText();
        fronts.console("POST", "workspaces/merge?plan=" + plan);
      }

      @Override
      void discard(String clone) throws Exception {
        fronts.console("POST", "workspaces/discard?path=" + clone);
      }
    },
    MCP {
      @Override
      void create(String source, String clone) throws Exception {
        fronts.tool("clone", JSON.createObjectNode().put("source", source).put("target", clone));
      }

      @Override
      void merge(String clone) throws Exception {
        fronts.tool("promote", at(clone).put("merge", true));
      }

      @Override
      void discard(String clone) throws Exception {
        fronts.tool("discard", at(clone));
      }

      private ObjectNode at(String path) {
        return JSON.createObjectNode().put("path", path);
      }
    },
    GATEWAY {
      @Override
      void create(String source, String clone) throws Exception {
        fronts.call("workspaces.clone('%s'[1:], '%s'[1:])".formatted(source, clone));
      }

      @Override
      void merge(String clone) throws Exception {
        fronts.call("workspaces.promote('%s'[1:], merge=True)".formatted(clone));
      }

      @Override
      void discard(String clone) throws Exception {
        fronts.call("workspaces.discard('%s'[1:])".formatted(clone));
      }
    };

    abstract void create(String source, String clone) throws Exception;

    abstract void merge(String clone) throws Exception;

    abstract void discard(String clone) throws Exception;
  }

  @TempDir static Path directory;
  private static FrontEnds fronts;

  @BeforeAll
  static void start() throws Exception {
    fronts = new FrontEnds(directory);
    sh("git init -q -b main --template= repo; cd repo; seq 9 >a; git add a; git commit -qm start");
  }

  @AfterAll
  static void stop() throws Exception {
    fronts.close();
  }

  @ParameterizedTest
  @EnumSource
  void mergesAsGitDoesOrChangesNothing(Front front) throws Exception {
    String name = front.name().toLowerCase(Locale.ROOT);
    String source = "/" + name + "/repo";
    fronts.command("mkdir", "/" + name);
    fronts.command("put", "" + directory.resolve("repo"), source);
    for (String clone : List.of("first", "second", "third")) {
      front.create(source, source + "-" + clone);
    }
    write(source + "-first/a", "one\n2\n3\n4\n5\n6\n7\n8\n9\n");
    write(source + "-first/.git/config", "[core]\nfsmonitor = false\n");
    write(source + "-second/a", "1\n2\n3\n4\n5\n6\n7\n8\nnine\n");
    write(source + "-third/a", "other\n2\n3\n4\n5\n6\n7\n8\n9\n");

    front.merge(source + "-first");
    front.merge(source + "-second");
    String version = new Workspaces(fronts.admin).version(source);
    assertThatThrownBy(() -> front.merge(source + "-third")).isInstanceOf(IOException.class);
    assertThat(new Workspaces(fronts.admin).version(source)).isEqualTo(version);
    front.discard(source + "-third");

    assertThat(fronts.admin.readdir("/" + name))
        .map(DirectoryPage.Entry::name)
        .containsExactly("repo");
    fronts.command("get", source, "" + directory.resolve(name));
    assertThat(
            sh(
                "cd %s; cmp .git/config ../repo/.git/config; git fsck --no-dangling; git status --porcelain; grep '[a-z]' a; git log --first-parent --format=%%s"
                    .formatted(name)))
        .containsExactly(
            "one",
            "nine",
            "Merge branch 'workspace/repo-second'",
            "Uncommitted work of workspace repo-first",
            "start");
    for (String clone : List.of("-first", "-third")) {
      fronts.command("undelete", source + clone);
      assertThat(fronts.command("cat", source + clone + "/a")).endsWith("8\n9");
    }
  }

  @ParameterizedTest
  @EnumSource
  void linkedWorktreeIsNotCloned(Front front) throws Exception {
    String name = "linked-" + front.name().toLowerCase(Locale.ROOT);
    sh("git clone -q repo %s-main; git -C %<s-main worktree add -q ../%<s".formatted(name));
    fronts.command("mkdir", "/" + name);
    fronts.command("put", "" + directory.resolve(name), "/" + name + "/repo");
    assertThatThrownBy(() -> front.create("/" + name + "/repo", "/" + name + "/clone"))
        .hasMessageContaining("linked worktree");
    assertThat(fronts.admin.readdir("/" + name)).hasSize(1);
  }

  private static void write(String path, String text) throws IOException {
    TestCluster.write(fronts.admin, path, text.getBytes(UTF_8));
  }

  private static List<String> sh(String script) throws Exception {
    ProcessBuilder builder = new ProcessBuilder("sh", "-ec", script).directory(directory.toFile());
    builder.environment().put("GIT_CONFIG_GLOBAL", "/dev/null");
    for (String role : List.of("GIT_AUTHOR_", "GIT_COMMITTER_")) {
      builder
          .environment()
          .putAll(Map.of(role + "NAME", "Ann", role + "EMAIL", "ann@example.invalid"));
    }
    Process process = builder.redirectError(ProcessBuilder.Redirect.INHERIT).start();
    List<String> lines = process.inputReader(UTF_8).lines().toList();
    assertThat(process.waitFor()).as(script).isZero();
    return lines;
  }
}
