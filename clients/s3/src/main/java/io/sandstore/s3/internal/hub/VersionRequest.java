package io.sandstore.s3.internal.hub;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.sandstore.client.SandFile;
import io.sandstore.client.WholeFiles;
import io.sandstore.client.internal.tree.TreeEntry;
import io.sandstore.client.internal.tree.TreeWalk;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.s3.internal.object.Objects;
import io.sandstore.s3.internal.protocol.Exchange;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.protocol.S3Exception;
import io.sandstore.s3.internal.protocol.Uris;
import io.sandstore.s3.internal.store.StoredObject;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.trees.ClusterFiles;
import io.sandstore.trees.model.HashedFile;
import io.sandstore.trees.model.HashedListing;
import io.sandstore.trees.model.Repository;
import io.sandstore.trees.model.VersionIndex.Version;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** Answers one request for the files of a version. */
record VersionRequest(Exchange exchange, Repository repository, Version version) {

  private static final int PAGE_ENTRIES = 1000;

  static S3Exception noRevision() {
    return S3Error.HUB_NO_REVISION.with("the repository has no such tag or version");
  }

  private HashedListing listing() {
    return repository.listing(version.id());
  }

  private void requireSnapshot() throws IOException {
    if (ClusterFiles.find(repository.client(), listing().top(), false).isEmpty()) {
      throw noRevision();
    }
  }

  /** Clients remember that a commit lacks a file, so a deleted version must not look like that. */
  private S3Exception noEntry() throws IOException {
    requireSnapshot();
    exchange.set("X-Repo-Commit", version.id());
    return S3Error.HUB_NO_ENTRY.with("the version has no such file or directory");
  }

  private Optional<HashedListing.Entry> find(String path) throws IOException {
    return HashedFile.isValidPath(path) ? listing().find(path) : Optional.empty();
  }

  private static boolean isTrue(String value) {
    return value.equalsIgnoreCase("true") || value.equals("1");
  }

  ObjectNode info() throws IOException {
    requireSnapshot();
    ObjectNode info = HubDocuments.repository(repository.name(), version);
    ArrayNode siblings = info.putArray("siblings");
    if (isTrue(exchange.parameter("blobs"))) {
      listing().files().forEach(file -> siblings.add(HubDocuments.sibling(file)));
      return info;
    }
    TreeWalk walk = TreeWalk.of(repository.client().parts(), listing().top()).immutable();
    for (TreeEntry entry = walk.next(); entry != null; entry = walk.next()) {
      if (entry.stat().isFile()) {
        siblings.add(HubDocuments.sibling(entry.path()));
      }
    }
    return info;
  }

  /** Returns a page of a directory, and sets the link to the next one. */
  ArrayNode tree(String path) throws IOException {
    String directory = path.replaceFirst("/$", "");
    String after = Uris.fromToken(exchange.parameter("cursor"));
    if (!after.isEmpty() && !HashedFile.isValidPath(after)) {
      throw S3Error.INVALID_ARGUMENT.with("the cursor is invalid");
    } else if (directory.isEmpty()) {
      requireSnapshot();
    } else if (find(directory).filter(found -> found.stat().isDirectory()).isEmpty()) {
      throw noEntry();
    }
    boolean recursive = isTrue(exchange.parameter("recursive"));
    boolean expand = isTrue(exchange.parameter("expand"));
    List<HashedListing.Entry> page = listing().page(directory, recursive, after, PAGE_ENTRIES);
    if (page.size() == PAGE_ENTRIES) {
      String last =
          page.getLast().path().substring(directory.isEmpty() ? 0 : directory.length() + 1);
      exchange.set(
          "Link",
          "<%s?recursive=%b&expand=%b&cursor=%s>; rel=\"next\""
              .formatted(
                  treeUrl(directory), recursive, expand, Uris.encode(Uris.toToken(last), false)));
    }
    return HubDocuments.entries(page, version, expand);
  }

  /** Clients need an absolute URL. It names the version, because a tag can move between pages. */
  private String treeUrl(String directory) {
    boolean secure =
        exchange.response().getRequest().getConnectionMetaData().isSecure()
            || exchange.header("x-forwarded-proto").startsWith("https");
    return "%s://%s%sapi/%s/%s/tree/%s%s"
        .formatted(
            secure ? "https" : "http",
            exchange.header("host"),
            HubRoute.BASE,
            repository.name().kind().plural,
            repository.name().id(),
            version.id(),
            directory.isEmpty() ? "" : "/" + Uris.encode(directory, false));
  }

  ArrayNode pathsInfo() throws IOException {
    if (exchange.header("content-type").contains("json")) {
      throw S3Error.INVALID_REQUEST.with("send the paths as application/x-www-form-urlencoded");
    }
    List<Uris.Parameter> form = Uris.parameters(new String(exchange.body().readSmall(), UTF_8));
    List<HashedListing.Entry> found = new ArrayList<>();
    for (Uris.Parameter field : form) {
      if (field.name().equals("paths")) {
        find(field.value().replaceFirst("/$", "")).ifPresent(found::add);
      }
    }
    requireSnapshot();
    return HubDocuments.entries(
        found, version, isTrue(Uris.byName(form).getOrDefault("expand", "")));
  }

  void download(HubRoute route, Objects objects) throws IOException {
    String path = ClusterPaths.join(listing().top(), route.path());
    WholeFiles files = new WholeFiles(repository.client());
    if (exchange.message().method().equals("HEAD")) {
      HashedListing.Entry entry = find(route.path()).orElse(null);
      if (entry == null || entry.hash().isEmpty()) {
        throw noEntry();
      }
      describe(entry.file());
      if (route.revision().equals(version.id())) {
        send(objects, StoredObject.withEtag(path, entry.stat(), entry.hash()), Optional.empty());
      } else {
        // The client downloads and resumes at this location, so a tag that moves cannot mix files.
        String fixed = HubRoute.download(repository.name(), version.id(), route.path());
        exchange.set("Location", HubRoute.BASE + fixed);
        exchange.answer(307);
      }
      return;
    }
    Optional<WholeFiles.Opened> opened =
        HashedFile.isValidPath(route.path())
            ? Attempts.get(
                () -> files.open(path, WholeFiles.SUMS), Errno.ENOENT, Errno.ENOTDIR, Errno.EISDIR)
            : Optional.empty();
    if (opened.isEmpty()) {
      throw noEntry();
    }
    try (SandFile file = opened.get().file()) {
      String hash = HashedFile.recordedIn(opened.get().xattrs());
      if (hash.isEmpty()) {
        throw noEntry();
      }
      describe(new HashedFile(route.path(), file.statWhenOpened().size(), hash));
      send(objects, StoredObject.withEtag(path, file.statWhenOpened(), hash), Optional.of(file));
    }
  }

  private void describe(HashedFile file) {
    exchange.set("X-Repo-Commit", version.id());
    exchange.set("X-Linked-Etag", '"' + file.hash() + '"');
    exchange.set("X-Linked-Size", Long.toString(file.size()));
  }

  private void send(Objects objects, StoredObject object, Optional<SandFile> file)
      throws IOException {
    objects.sendBody(exchange, file, Objects.setHeaders(exchange, object));
  }
}
