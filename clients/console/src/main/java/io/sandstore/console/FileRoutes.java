package io.sandstore.console;

import io.sandstore.client.DefaultMode;
import io.sandstore.client.DirectoryPage;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.TreeRemoval;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.trees.Moves;
import java.io.IOException;
import java.text.Normalizer;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/** Lists, finds, creates, renames and deletes directory entries. */
record FileRoutes(SandstoreClient client) {
  static final int PAGE_ENTRIES = 200;
  static final int MATCHES_MAX = 200;

  record Listing(List<FileInfo> entries, boolean more) {}

  record Matches(List<FileInfo> entries, Scan scan) {}

  void addTo(Routes routes) {
    routes.get("files/stat", call -> FileInfo.of(call.path(), client.stat(call.path())));
    routes.get("files/list", this::list);
    routes.get("files/search", this::search);
    routes.change("files/mkdir", call -> client.mkdir(call.path(), DefaultMode.DIRECTORY));
    routes.change(
        "files/rename",
        call -> Moves.move(client, call.path(), call.path("to"), !call.flag("replace")));
    routes.post("files/delete", this::delete);
  }

  /** Reads one page with one query, whatever the size of the directory. */
  private Listing list(Call call) throws IOException {
    String directory = call.path();
    DirectoryPage page = client.readdir(directory, call.optional("after"), PAGE_ENTRIES);
    List<FileInfo> entries =
        page.entries().stream()
            .map(entry -> FileInfo.of(ClusterPaths.join(directory, entry.name()), entry.stat()))
            .toList();
    return new Listing(entries, page.more());
  }

  /** Finds the names at any depth that contain a text, ignoring case and Unicode form. */
  private Matches search(Call call) throws IOException {
    String wanted = folded(call.text("text"));
    List<FileInfo> matches = new ArrayList<>();
    Scan.Visitor collect =
        (path, found) -> {
          if (folded(found.name()).contains(wanted)) {
            if (matches.size() == MATCHES_MAX) {
              return false;
            }
            matches.add(FileInfo.of(path, found.stat()));
          }
          return true;
        };
    Scan scan = Scan.of(client, call.path(), collect);
    return new Matches(matches, scan);
  }

  private static String folded(String text) {
    return Normalizer.normalize(text.toLowerCase(Locale.ROOT), Normalizer.Form.NFC);
  }

  /** Removes a directory only if the user was asked about a directory. */
  private WayBack delete(Call call) throws IOException {
    String path = call.path();
    if (path.equals("/")) {
      throw new IllegalArgumentException("the root directory cannot be deleted");
    }
    if (call.flag("recursive")) {
      return WayBack.of(TreeRemoval.remove(client, path, call.undoMode()));
    }
    client.unlink(path);
    return WayBack.of(List.of());
  }
}
