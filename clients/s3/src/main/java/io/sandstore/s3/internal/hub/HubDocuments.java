package io.sandstore.s3.internal.hub;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.sandstore.trees.model.HashedFile;
import io.sandstore.trees.model.HashedListing;
import io.sandstore.trees.model.RepositoryName;
import io.sandstore.trees.model.VersionIndex;
import io.sandstore.trees.model.VersionIndex.Version;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.List;
import java.util.Locale;

/** Builds the JSON of the Hub's responses. */
final class HubDocuments {

  private static final JsonNodeFactory JSON = JsonNodeFactory.instance;
  private static final DateTimeFormatter DATE =
      DateTimeFormatter.ofPattern("uuuu-MM-dd'T'HH:mm:ss.SSS'Z'", Locale.ROOT)
          .withZone(ZoneOffset.UTC);

  private HubDocuments() {}

  static ObjectNode user(String name) {
    ObjectNode user = JSON.objectNode().put("type", "user").put("name", name);
    user.putArray("orgs");
    ObjectNode auth = user.putObject("auth").put("type", "access_token");
    auth.putObject("accessToken").put("displayName", name).put("role", "read");
    return user;
  }

  static ObjectNode repository(RepositoryName name, Version version) {
    ObjectNode info =
        JSON.objectNode()
            .put("id", name.id())
            .put("author", name.org())
            .put("sha", version.id())
            .put("lastModified", DATE.format(version.created()))
            .put("private", true)
            .put("gated", false)
            .put("disabled", false);
    info.putArray("tags");
    return info;
  }

  static ObjectNode sibling(String path) {
    return JSON.objectNode().put("rfilename", path);
  }

  static ObjectNode sibling(HashedFile file) {
    return describe(file, sibling(file.path()), "blobId", "sha256");
  }

  /** Omits what has no hash, which a publisher has not written. */
  static ArrayNode entries(List<HashedListing.Entry> entries, Version version, boolean expand) {
    ArrayNode all = JSON.arrayNode();
    for (HashedListing.Entry entry : entries) {
      ObjectNode node = JSON.objectNode().put("path", entry.path());
      if (expand) {
        node.set("lastCommit", commit(version));
      }
      if (entry.stat().isDirectory()) {
        String id = HashedFile.blobId((version.id() + entry.path()).getBytes(UTF_8));
        all.add(node.put("type", "directory").put("oid", id).put("size", 0));
      } else if (!entry.hash().isEmpty()) {
        all.add(describe(entry.file(), node.put("type", "file"), "oid", "oid"));
      }
    }
    return all;
  }

  /** For a large file, git has a pointer: the blob ID is that of this short text. */
  private static ObjectNode describe(
      HashedFile file, ObjectNode node, String blobKey, String lfsKey) {
    node.put("size", file.size());
    if (!file.isLfs()) {
      return node.put(blobKey, file.hash());
    }
    String pointer =
        "version https://git-lfs.github.com/spec/v1\noid sha256:"
            + file.hash()
            + "\nsize "
            + file.size()
            + "\n";
    node.putObject("lfs")
        .put(lfsKey, file.hash())
        .put("size", file.size())
        .put("pointerSize", pointer.length());
    return node.put(blobKey, HashedFile.blobId(pointer.getBytes(UTF_8)));
  }

  /** Clients expect {@code main} to be a branch. */
  static ObjectNode refs(VersionIndex index) {
    ObjectNode refs = JSON.objectNode();
    List.of("branches", "tags", "converts", "pullRequests").forEach(refs::putArray);
    index
        .tags()
        .forEach(
            (tag, id) -> {
              boolean branch = tag.equals(VersionIndex.MAIN);
              refs.withArrayProperty(branch ? "branches" : "tags")
                  .addObject()
                  .put("name", tag)
                  .put("ref", (branch ? "refs/heads/" : "refs/tags/") + tag)
                  .put("targetCommit", id);
            });
    return refs;
  }

  /** Lists a version and those that were published before it. */
  static ArrayNode commits(VersionIndex index, Version newest) {
    ArrayNode all = JSON.arrayNode();
    index.versions().stream()
        .dropWhile(version -> !version.equals(newest))
        .forEach(version -> all.add(commit(version)));
    return all;
  }

  private static ObjectNode commit(Version version) {
    ObjectNode commit =
        JSON.objectNode()
            .put("id", version.id())
            .put("title", version.message())
            .put("message", "")
            .put("date", DATE.format(version.created()));
    commit.putArray("authors");
    return commit;
  }
}
