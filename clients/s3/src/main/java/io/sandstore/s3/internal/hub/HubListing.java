package io.sandstore.s3.internal.hub;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.json.JsonMapper;
import io.sandstore.rpc.PosixException;
import io.sandstore.trees.model.HashedFile;
import io.sandstore.trees.model.VersionIndex;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Parses what another hub reports of a repository. Anything unexpected fails with EPROTO. */
public final class HubListing {

  private static final JsonMapper JSON = new JsonMapper();
  private static final Pattern NEXT = Pattern.compile("<([^<>]*+)>[^<,]*?;\\s*+rel=\"?next\\b");

  private HubListing() {}

  /** Returns the commit in a repository's description. */
  public static String commit(byte[] document) throws PosixException {
    String id = parse(document).path("sha").asText();
    if (!VersionIndex.ID.matcher(id).matches()) {
      throw invalid("a description without a commit hash");
    }
    return id;
  }

  /** Returns the files on a page of a tree. The caller checks their paths. */
  public static List<HashedFile> files(byte[] page) throws PosixException {
    JsonNode entries = parse(page);
    if (!entries.isArray()) {
      throw invalid("a listing that is no array");
    }
    List<HashedFile> files = new ArrayList<>();
    for (JsonNode entry : entries) {
      if (!entry.path("type").asText().equals("directory")) {
        files.add(file(entry));
      }
    }
    return files;
  }

  private static HashedFile file(JsonNode entry) throws PosixException {
    boolean lfs = entry.hasNonNull("lfs");
    JsonNode contents = lfs ? entry.path("lfs") : entry;
    JsonNode size = contents.path("size");
    HashedFile file =
        new HashedFile(entry.path("path").asText(), size.asLong(), contents.path("oid").asText());
    if (!entry.path("type").asText().equals("file")
        || !entry.path("path").isTextual()
        || !(size.isIntegralNumber() && size.canConvertToLong() && file.size() >= 0)
        || !HashedFile.HASH.matcher(file.hash()).matches()
        || file.isLfs() != lfs) {
      throw invalid(
          "no valid type, size and hash for '%s'; a gated repository hides them until you have access"
              .formatted(file.path()));
    }
    return file;
  }

  /** Returns the URL of the next page in a Link header. */
  public static Optional<String> next(String link) {
    Matcher next = NEXT.matcher(link);
    return next.find() ? Optional.of(next.group(1)) : Optional.empty();
  }

  private static JsonNode parse(byte[] document) throws PosixException {
    try {
      return JSON.readTree(document);
    } catch (IOException e) {
      throw invalid("something other than JSON: check HF_ENDPOINT");
    }
  }

  static PosixException invalid(String what) {
    return new PosixException(Errno.EPROTO, "the hub sent " + what);
  }
}
