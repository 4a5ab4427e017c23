package io.sandstore.csi;

import io.grpc.Status.Code;
import io.sandstore.host.internal.Digests;
import java.util.HexFormat;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Maps CSI names and ids to paths in the cluster. Only a dataset's id leads outside the root. */
record Layout(String root) {
  private static final Pattern NAME = Pattern.compile("[A-Za-z0-9][A-Za-z0-9._-]{0,127}");
  private static final Pattern DIGEST = Pattern.compile("_[0-9a-f]{64}");

  Layout {
    if (!root.matches("(/\\.?[A-Za-z0-9_-][A-Za-z0-9._-]{0,63}){1,8}")) {
      throw new IllegalArgumentException(
          "invalid root %s: expected an absolute path such as /.csi".formatted(Errors.quote(root)));
    }
  }

  /** Returns the name itself if it is a plain file name, otherwise its digest. */
  static String idOf(String name) {
    return NAME.matcher(name).matches() ? name : digest(name);
  }

  static String digest(String text) {
    return "_" + HexFormat.of().formatHex(Digests.sha256(text));
  }

  static boolean isId(String text) {
    return NAME.matcher(text).matches() || DIGEST.matcher(text).matches();
  }

  String volume(String id) {
    return path("volumes", id);
  }

  /** Only the author of a PersistentVolume can choose such an id: the driver never creates one. */
  static boolean isDataset(String id) {
    return id.startsWith("/");
  }

  /** Returns the path of a dataset. It must not expose other volumes. */
  String dataset(String id) {
    boolean normalized =
        !id.contains("\0")
            && Stream.of(id.substring(1).split("/", -1))
                .noneMatch(name -> name.isEmpty() || name.equals(".") || name.equals(".."));
    if (!normalized || (id + "/").startsWith(root + "/") || root.startsWith(id + "/")) {
      throw Errors.of(
          Code.NOT_FOUND,
          "invalid dataset %s: expected a normalized path that is neither in nor above %s",
          Errors.quote(id),
          root);
    }
    return id;
  }

  String snapshot(String id) {
    return path("snapshots", id);
  }

  String inline(String machine, String id) {
    return path("inline/" + idOf(machine), id);
  }

  /** Returns where a directory is moved while it is being deleted. */
  String trash(String path) {
    return path("trash", digest(path));
  }

  private String path(String area, String id) {
    if (!isId(Arguments.required("the id", id))) {
      throw Errors.of(
          Code.NOT_FOUND,
          "invalid id %s: expected the name of a directory in %s/%s",
          Errors.quote(id),
          root,
          area);
    }
    return root + "/" + area + "/" + id;
  }
}
