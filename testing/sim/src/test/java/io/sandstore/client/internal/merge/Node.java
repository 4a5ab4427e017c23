package io.sandstore.client.internal.merge;

import io.sandstore.client.FileStat.Type;

/**
 * An entry of a tree in memory.
 *
 * @param text the contents or the link's target, with one character per byte
 */
record Node(Type type, int mode, String text) {
  static final Node DIRECTORY = new Node(Type.DIRECTORY, 0755, "");

  static Node file(String text) {
    return new Node(Type.FILE, 0644, text);
  }

  static Node link(String target) {
    return new Node(Type.SYMLINK, 0777, target);
  }

  Node withMode(int changed) {
    return new Node(type, changed, text);
  }

  Node withText(String changed) {
    return new Node(type, mode, changed);
  }

  @Override
  public String toString() {
    return "%s %o %s".formatted(type, mode, text);
  }
}
