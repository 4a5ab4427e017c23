package io.sandstore.workspaces.git;

import io.sandstore.rpc.PosixException;
import java.io.IOException;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The configuration of the local copies. Of the source's settings it takes only those that name no
 * program, and of a workspace's none. The user's own give the author of a merge, and their filters
 * can stop one, but nothing in them changes what lands: every reviewer must see the same result.
 *
 * @param format the text of the file {@code config}
 * @param filters is true for the name of a filter whose program is not run
 */
record GitSettings(String format, Map<String, String> values, Predicate<String> filters) {

  private static final Pattern AUTHOR = Pattern.compile("user\\.(name|email)");
  private static final Pattern HARMLESS =
      Pattern.compile(
          "core\\.(autocrlf|eol|filemode)|diff\\.(renames|renamelimit)"
              + "|merge\\.(renames|renamelimit|directoryrenames|conflictstyle|renormalize|ff)");
  private static final Pattern FILTER = Pattern.compile("filter\\.(.+)\\.(clean|smudge|process)");
  private static final Pattern STORAGE = Pattern.compile("extensions\\.(objectformat|refstorage)");
  private static final Pattern KNOWN_EXTENSION =
      Pattern.compile(
          "extensions\\.(noop.*|partialclone|preciousobjects|worktreeconfig|relativeworktrees)");

  private static final Map<String, String> FIXED =
      Map.of(
          "core.hookspath", "/dev/null",
          "core.excludesfile", "/dev/null",
          "core.attributesfile", "/dev/null",
          "core.logallrefupdates", "true",
          "core.splitindex", "false",
          "core.protecthfs", "true",
          "core.fsync", "none",
          "user.name", "Sand Store",
          "user.email", "sandstore@localhost");

  /** With this address, git-lfs downloads nothing, and leaves the pointer of what it lacks. */
  private static final Map<String, String> LFS =
      Map.of(
          "filter.lfs.process", "git-lfs filter-process",
          "filter.lfs.required", "true",
          "lfs.url", "file:///dev/null",
          "lfs.skipdownloaderrors", "true");

  /**
   * @param config the contents of the source's {@code .git/config}
   */
  static GitSettings read(Scratch scratch, byte[] config) throws IOException {
    Git git = Git.ofUser(scratch);
    Map<String, String> values = new TreeMap<>(FIXED);
    Map<String, String> own =
        parse(git.fields("config", "--list", "-z", "--no-includes", "-f", "" + git.store(config)));
    own.forEach(
        (key, value) -> {
          if (HARMLESS.matcher(key).matches()) {
            values.put(key, value);
          } else if (key.matches("merge\\..+\\.driver")) {
            values.put(key, value.equals("true") ? "true" : "false"); // The latter is a conflict.
          } else if (key.matches("remote\\..+\\.promisor|extensions\\.partialclone")) {
            values.put("remote.origin.promisor", "true");
          }
        });
    Map<String, String> all = parse(git.fields("config", "--list", "-z"));
    all.putAll(own);
    Set<String> filters = new HashSet<>(Set.of("lfs"));
    all.forEach(
        (key, value) -> {
          Matcher filter = FILTER.matcher(key);
          if (AUTHOR.matcher(key).matches()) {
            values.put(key, value);
          } else if (filter.matches()) {
            filters.add(filter.group(1));
          }
        });
    if (Git.installed("git-lfs").isPresent() && filters.remove("lfs")) {
      values.putAll(LFS);
    }
    boolean incomplete =
        own.keySet().stream()
                .anyMatch(key -> key.matches("include\\..*|extensions\\.worktreeconfig"))
            || all.keySet().stream().anyMatch(key -> key.startsWith("includeif."));
    return new GitSettings(
        format(own),
        values,
        name ->
            filters.contains(name) || (incomplete && !name.matches("lfs|unspecified|unset|set")));
  }

  private static Map<String, String> parse(List<String> fields) {
    Map<String, String> values = new LinkedHashMap<>();
    for (String field : fields) {
      String[] parts = field.split("\n", 2);
      values.put(parts[0], parts.length == 1 ? "true" : parts[1]);
    }
    return values;
  }

  private static String format(Map<String, String> config) throws PosixException {
    StringBuilder text = new StringBuilder("[core]\nrepositoryformatversion=1\n[extensions]\n");
    for (Map.Entry<String, String> setting : config.entrySet()) {
      String key = setting.getKey();
      Matcher storage = STORAGE.matcher(key);
      if (storage.matches() && setting.getValue().matches("\\w+")) {
        text.append(storage.group(1)).append('=').append(setting.getValue()).append('\n');
      } else if (key.startsWith("extensions.") && !KNOWN_EXTENSION.matcher(key).matches()) {
        throw Git.refusal("the repository uses %s, which workspaces do not support".formatted(key));
      }
    }
    return text.toString();
  }

  boolean runsLfs() {
    return values.containsKey("lfs.url");
  }

  boolean mayFastForward() {
    return !Set.of("false", "no", "off", "0").contains(values.getOrDefault("merge.ff", ""));
  }
}
