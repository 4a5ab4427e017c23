package io.sandstore.workspaces.git;

import io.sandstore.rpc.PosixException;
import java.io.IOException;

/** One repository in a source and in its workspace. Both mirrors have their objects. */
record CheckoutPair(Checkout source, Checkout workspace) {

  /**
   * @param root the working tree, relative to both trees, as the git directory is
   */
  static CheckoutPair open(
      ClusterTree source, ClusterTree workspace, String root, String gitDirectory, Scratch scratch)
      throws IOException {
    GitSettings settings = Mirror.settingsOf(source.below(gitDirectory), scratch);
    Mirror owner = new Mirror(source.below(gitDirectory), settings, scratch);
    Mirror agent = new Mirror(workspace.below(gitDirectory), settings, scratch);
    owner.copyObjects();
    agent.copyObjectsBeyond(owner);
    try {
      return new CheckoutPair(
          new Checkout(source.below(root), owner), new Checkout(workspace.below(root), agent));
    } catch (PosixException e) {
      owner.requireCurrent(); // A copy from during another merge may be inconsistent.
      throw e;
    }
  }
}
