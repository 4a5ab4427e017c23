package io.sandstore.experiment.internal.runner;

import io.sandstore.replication.Profile;
import java.nio.file.Path;

/**
 * Locates the checkout's own files. Paths that the user gives are relative to the current
 * directory.
 */
public final class Checkout {

  private Checkout() {}

  public static Path resolve(String path) {
    return Path.of(System.getProperty("sandstore.checkout", "")).resolve(path).toAbsolutePath();
  }

  /** Returns a profile argument for the deployment flows, which run in the checkout. */
  public static String profileForFlows(String profile) {
    return Profile.isFile(profile) ? Path.of(profile).toAbsolutePath().toString() : profile;
  }
}
