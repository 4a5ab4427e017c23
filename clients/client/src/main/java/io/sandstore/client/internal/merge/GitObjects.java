package io.sandstore.client.internal.merge;

import static io.sandstore.tree.internal.ClusterPaths.join;

import io.sandstore.client.FileStat;
import java.io.IOException;
import java.io.InputStream;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.zip.InflaterInputStream;
import org.eclipse.jgit.lib.AnyObjectId;
import org.eclipse.jgit.lib.Constants;
import org.eclipse.jgit.lib.ObjectId;

/** The loose and packed objects of one git directory. Not thread-safe. */
final class GitObjects {
  private static final Pattern LOOSE = Pattern.compile("objects/([0-9a-f]{2})/([0-9a-f]{38})");
  private static final Pattern PACK = Pattern.compile("(objects/pack/[^/]+)\\.pack");
  private static final Pattern HEADER = Pattern.compile("(commit|tree|blob|tag) (\\d{1,18})");
  private static final List<String> TYPES = List.of("commit", "tree", "blob", "tag");
  private static final int HEADER_BYTES_MAX = 32;
  private static final int PACKS_MAX = 1000;

  /** Most commits and trees are smaller than this. */
  private static final int SMALL_BYTES = 2048;

  private static final int SMALL_PACK_BYTES = 64 << 10;
  private static final int RECENT_MAX = 192;

  private record Loose(FilePages.File file, long mtimeMs) {}

  private final FilePages pages;
  private final Map<ObjectId, Loose> loose = new HashMap<>();
  private final List<PackReader> packs = new ArrayList<>();
  private final List<FilePages.File> packFiles = new ArrayList<>();

  GitObjects(GitDirectory git, FilePages pages) throws TransferException {
    this.pages = pages;
    for (Map.Entry<String, FileStat> entry : git.entries().entrySet()) {
      FileStat stat = entry.getValue();
      var file = new FilePages.File(join(git.path(), entry.getKey()), stat.size());
      Matcher object = LOOSE.matcher(entry.getKey());
      Matcher pack = PACK.matcher(entry.getKey());
      if (stat.isFile() && object.matches()) {
        loose.put(
            ObjectId.fromString(object.group(1) + object.group(2)),
            new Loose(file, stat.mtimeMs()));
      } else if (stat.isFile() && pack.matches()) {
        addPack(git, pack.group(1) + ".idx", file);
      }
    }
    TransferLimits.require("packs in " + git.path(), packs.size(), PACKS_MAX);
  }

  private void addPack(GitDirectory git, String indexName, FilePages.File pack) {
    FileStat stat = git.entries().get(indexName);
    if (stat != null && stat.isFile()) {
      var index = new FilePages.File(join(git.path(), indexName), stat.size());
      packs.add(new PackReader(pages, index, pack));
      packFiles.add(index);
      if (pack.size() <= SMALL_PACK_BYTES) {
        packFiles.add(pack);
      }
    }
  }

  /** Returns the files that a walk through the latest commits probably reads. */
  List<FilePages.File> likelyFiles(Predicate<ObjectId> wanted) {
    List<FilePages.File> files = new ArrayList<>();
    loose.entrySet().stream()
        .filter(entry -> entry.getValue().file.size() <= SMALL_BYTES && wanted.test(entry.getKey()))
        .map(Map.Entry::getValue)
        .sorted(Comparator.comparingLong(Loose::mtimeMs).reversed())
        .limit(RECENT_MAX)
        .forEach(object -> files.add(object.file));
    files.addAll(packFiles);
    return files;
  }

  Optional<FilePages.File> looseFile(AnyObjectId id) {
    return Optional.ofNullable(loose.get(id.copy())).map(Loose::file);
  }

  boolean has(AnyObjectId id) throws IOException {
    boolean found = looseFile(id).isPresent();
    for (int i = 0; !found && i < packs.size(); i++) {
      found = packs.get(i).find(id).isPresent();
    }
    return found;
  }

  Optional<StoredObject> open(AnyObjectId id, PackReader.Budget budget) throws IOException {
    Optional<FilePages.File> file = looseFile(id);
    Optional<StoredObject> found =
        file.isPresent() ? Optional.of(openLoose(file.get())) : Optional.empty();
    for (int i = 0; found.isEmpty() && i < packs.size(); i++) {
      found = packs.get(i).open(id, budget);
    }
    return found;
  }

  private StoredObject openLoose(FilePages.File file) throws IOException {
    InputStream in = new InflaterInputStream(pages.open(file, 0));
    StringBuilder text = new StringBuilder();
    for (int next = in.read(); next > 0 && text.length() < HEADER_BYTES_MAX; next = in.read()) {
      text.append((char) next);
    }
    Matcher header = HEADER.matcher(text);
    if (!header.matches()) {
      in.close();
      throw new TransferException(file.path() + " is corrupt: it has no object header");
    }
    int type = Constants.OBJ_COMMIT + TYPES.indexOf(header.group(1));
    return new StoredObject(type, Long.parseLong(header.group(2)), in);
  }
}
