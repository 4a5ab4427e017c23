package io.sandstore.client.internal.merge;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.util.Arrays;
import java.util.Locale;
import java.util.Set;
import java.util.regex.Pattern;
import org.eclipse.jgit.errors.ConfigInvalidException;
import org.eclipse.jgit.errors.CorruptObjectException;
import org.eclipse.jgit.lib.AnyObjectId;
import org.eclipse.jgit.lib.Config;
import org.eclipse.jgit.lib.Constants;
import org.eclipse.jgit.lib.FileMode;
import org.eclipse.jgit.lib.ObjectChecker;

/** Rejects objects that {@code git fsck} reports. JGit's own checks accept some of those. */
final class ObjectChecks {
  private static final String PERSON = "[^<>\n]* <[^<>\n]*> (?:0|[1-9]\\d{0,17}) [+-]\\d{4}\n";
  private static final Pattern COMMIT_START =
      Pattern.compile(
          "tree \\p{XDigit}{40}\n(?:parent \\p{XDigit}{40}\n)*+author %scommitter %s"
              .formatted(PERSON, PERSON));
  private static final Set<Integer> MODES = Set.of(040000, 0100644, 0100755, 0120000, 0160000);

  /** The characters that HFS+ leaves out when it compares names. */
  private static final Pattern INVISIBLE =
      Pattern.compile("[\\u200c-\\u200f\\u202a-\\u202e\\u206a-\\u206f\\ufeff]");

  private static final Pattern DOT_GIT = aliases("\\.git|git~1");
  private static final Pattern MODULES = aliases("\\.gitmodules|gitmod~[1-4]|gi7eba~\\d");
  private static final Pattern ATTRIBUTES = aliases("\\.gitattributes|gitatt~[1-4]|gi7d29~\\d");
  private static final int ATTRIBUTES_LINE_MAX = 2047;

  private static final Pattern BAD_NAME = Pattern.compile("(?s)|(.*[/\\\\])?\\.\\.([/\\\\].*)?");
  private static final Pattern BAD_URL =
      Pattern.compile(
          "(?is)-.*|.*(\n|%0a).*|(\\.\\.?[/\\\\])++[:/].*|(ht|f)tps?:(:(?![a-z]+://)|//([^/]*@)?(/|$)).*");

  private ObjectChecks() {}

  /** Matches the names that NTFS takes for one of these. */
  private static Pattern aliases(String names) {
    return Pattern.compile("(?s)(.*\\\\)?(" + names + ")[. ]*([:\\\\].*)?");
  }

  static void checkCommit(AnyObjectId id, byte[] raw) throws TransferException {
    String text = new String(raw, ISO_8859_1);
    if (!COMMIT_START.matcher(text).lookingAt()
        || text.indexOf(0) >= 0
        || !(text.contains("\n\n") || text.endsWith("\n"))) {
      throw new TransferException("commit " + id.name() + " is malformed");
    }
  }

  static void checkTree(AnyObjectId id, byte[] raw) throws TransferException {
    try {
      new ObjectChecker().checkTree(id, raw);
    } catch (CorruptObjectException e) {
      throw new TransferException("tree " + id.name() + " is malformed: " + e.getMessage());
    }
  }

  /** Checks a new entry of a tree, and the contents of the files that git itself interprets. */
  static void checkEntry(
      AnyObjectId tree, String name, int mode, AnyObjectId id, VerifiedObjects objects)
      throws IOException {
    String folded = INVISIBLE.matcher(name).replaceAll("").toLowerCase(Locale.ROOT);
    boolean isFile = (mode & FileMode.TYPE_MASK) == FileMode.TYPE_FILE;
    boolean valid = MODES.contains(mode) && !DOT_GIT.matcher(folded).matches();
    if (valid && MODULES.matcher(folded).matches()) {
      valid = isFile && areValidModules(new String(objects.read(id, Constants.OBJ_BLOB), UTF_8));
    } else if (valid && ATTRIBUTES.matcher(folded).matches() && mode != FileMode.TYPE_SYMLINK) {
      valid =
          isFile
              && Arrays.stream(
                      new String(objects.read(id, Constants.OBJ_BLOB), ISO_8859_1).split("\n", -1))
                  .allMatch(line -> line.length() <= ATTRIBUTES_LINE_MAX);
    }
    if (!valid) {
      throw new TransferException(
          "tree %s has an entry that git rejects: %o %s".formatted(tree.name(), mode, name));
    }
  }

  private static boolean areValidModules(String text) {
    Config config = new Config();
    try {
      config.fromText(text);
    } catch (ConfigInvalidException _) {
      return false;
    }
    return config.getSubsections("submodule").stream()
        .noneMatch(
            name ->
                BAD_NAME.matcher(name).matches()
                    || has(config, name, "url", BAD_URL)
                    || has(config, name, "path", Pattern.compile("(?s)-.*"))
                    || has(config, name, "update", Pattern.compile("(?s)!.*")));
  }

  private static boolean has(Config config, String submodule, String key, Pattern bad) {
    return Arrays.stream(config.getStringList("submodule", submodule, key))
        .anyMatch(value -> value != null && bad.matcher(value).matches());
  }
}
