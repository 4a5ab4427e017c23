package io.sandstore.workspaces.git;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sandstore.client.DirectoryPage;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.tree.AtomicFile;
import io.sandstore.task.internal.OrderedTasks;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.wire.CloneChange;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Makes the Python virtual environments of a workspace lead into it. Their scripts and editable
 * installs have the absolute path of the checkout that they were made in, so tests would run that
 * checkout's code, and pip would install there.
 */
public final class VirtualEnvironments {

  private static final String CONFIG = "pyvenv.cfg";

  /** Our line in {@value #CONFIG}: the place that the files lead to, and the places before it. */
  private static final String KEY = "sandstore-roots = ";

  private static final Pattern ACTIVATED =
      Pattern.compile("(?m)^\\h*(?:export )?VIRTUAL_ENV=[\"']?(/[^\"'\n]*)");
  private static final Pattern HAS_PATHS =
      Pattern.compile(
          "bin/[^/]+|lib/[^/]+/site-packages/([^/]+\\.(pth|egg-link)|_+editable[^/]*\\.py)");
  private static final Pattern ABSOLUTE_PATH = Pattern.compile("(?m)(^|[\"'])/[^/\\s\"']+/");
  private static final List<String> USUAL_NAMES = List.of(".venv", "venv");

  private final ClusterTree workspace;
  private final List<String> directories = new ArrayList<>();

  /** Finds those in the top directory, and those with a usual name one level below it. */
  public VirtualEnvironments(SandstoreClient client, String workspace) throws IOException {
    this.workspace = new ClusterTree(client, workspace);
    List<String> candidates = new ArrayList<>();
    for (DirectoryPage.Entry entry : client.readdir(workspace)) {
      if (entry.stat().isDirectory()) {
        candidates.add(entry.name() + "/" + CONFIG);
        USUAL_NAMES.forEach(name -> candidates.add(entry.name() + "/" + name + "/" + CONFIG));
      }
    }
    this.workspace
        .findRare(candidates)
        .keySet()
        .forEach(file -> directories.add(ClusterPaths.parent(file)));
  }

  public boolean isEmpty() {
    return directories.isEmpty();
  }

  /** Returns true for the configuration of an environment whose paths lead into a workspace. */
  static boolean isMoved(ClusterTree workspace, CloneChange change) throws IOException {
    return change.getPath().endsWith("/" + CONFIG)
        && new String(workspace.read(change.getPath()), UTF_8).contains("\n" + KEY);
  }

  /**
   * Rewrites the paths, unless they lead there already.
   *
   * @param agent a client that can reach only the workspace
   * @param root where the workspace is mounted
   * @param variables of the command; paths into the original checkout are changed as well
   * @throws PosixException EINVAL for an environment whose original place is unknown
   */
  public void moveTo(SandstoreClient agent, String root, Map<String, String> variables)
      throws IOException {
    for (String directory : directories) {
      ClusterTree environment = new ClusterTree(agent, workspace.absolute(directory));
      String config = new String(environment.read(CONFIG), UTF_8);
      List<String> roots = new ArrayList<>(roots(config));
      if (roots.isEmpty()) {
        originalRoot(new String(environment.read("bin/activate"), UTF_8), directory)
            .ifPresent(roots::add);
      }
      if (roots.isEmpty()) {
        requireNoEditableInstall(environment);
      } else if (!roots.getFirst().equals(root)) {
        rewrite(environment, pattern(roots), root);
        roots.remove(root);
        roots.addFirst(root);
        replace(environment, CONFIG, withRoots(config, roots).getBytes(UTF_8));
      }
      for (String name :
          roots.isEmpty() ? List.<String>of() : List.of("PATH", "VIRTUAL_ENV", "PYTHONPATH")) {
        variables.computeIfPresent(
            name,
            (_, value) -> pattern(roots).matcher(value).replaceAll(Matcher.quoteReplacement(root)));
      }
    }
  }

  static List<String> roots(String config) {
    return config
        .lines()
        .filter(line -> line.startsWith(KEY))
        .flatMap(line -> Stream.of(line.substring(KEY.length()).split("\t", -1)))
        .filter(root -> !root.isEmpty())
        .toList();
  }

  static String withRoots(String config, List<String> roots) {
    String kept = config.replaceAll("(?m)^" + KEY + ".*\n?", "").stripTrailing();
    return kept + "\n" + KEY + String.join("\t", roots) + "\n";
  }

  static Optional<String> originalRoot(String activateScript, String directory) {
    return Optional.of(ACTIVATED.matcher(activateScript))
        .filter(Matcher::find)
        .map(found -> found.group(1))
        .filter(path -> path.endsWith("/" + directory) && path.length() > directory.length() + 1)
        .map(path -> path.substring(0, path.length() - directory.length() - 1));
  }

  /** Matches the roots as whole paths, the longest first. */
  private static Pattern pattern(List<String> roots) {
    return Pattern.compile(
        roots.stream()
            .sorted(Comparator.comparingInt(String::length).reversed())
            .map(Pattern::quote)
            .collect(Collectors.joining("|", "(?<![\\w.-])(?:", ")(?![\\w.-])")));
  }

  private static void requireNoEditableInstall(ClusterTree environment) throws IOException {
    for (String file : filesWithPaths(environment)) {
      if (file.startsWith("lib/")
          && ABSOLUTE_PATH.matcher(new String(environment.read(file), UTF_8)).find()) {
        throw Git.refusal(
            "the virtual environment %1$s was moved or is relocatable, so its editable installs would run the code of another checkout: remove it with 'sandstore rm -r %1$s', and let the agent create one"
                .formatted(environment.top()));
      }
    }
  }

  private static List<String> filesWithPaths(ClusterTree environment) throws IOException {
    List<String> directories = new ArrayList<>(List.of("bin"));
    environment
        .entries("lib")
        .forEach(python -> directories.add("lib/" + python.name() + "/site-packages"));
    List<String> files = new ArrayList<>();
    for (String directory : directories) {
      for (DirectoryPage.Entry entry : environment.entries(directory)) {
        String path = directory + "/" + entry.name();
        if (entry.stat().isFile() && HAS_PATHS.matcher(path).matches()) {
          files.add(path);
        }
      }
    }
    return files;
  }

  private static void rewrite(ClusterTree environment, Pattern roots, String root)
      throws IOException {
    OrderedTasks<String> files =
        OrderedTasks.ofRequests(environment.client().parts().host(), _ -> {});
    for (String file : filesWithPaths(environment)) {
      files.add(
          () -> {
            byte[] bytes = environment.read(file);
            String text = new String(bytes, UTF_8);
            String changed = roots.matcher(text).replaceAll(Matcher.quoteReplacement(root));
            if (!changed.equals(text)
                && text.indexOf('\0') < 0
                && Arrays.equals(text.getBytes(UTF_8), bytes)) {
              replace(environment, file, changed.getBytes(UTF_8));
            }
            return file;
          });
    }
    files.finish();
  }

  private static void replace(ClusterTree tree, String file, byte[] bytes) throws IOException {
    var _ =
        new AtomicFile(tree.client(), tree.absolute(file))
            .replacing(tree.find(file).orElse(null))
            .write(bytes);
  }
}
