package io.sandstore.kubernetes;

import java.io.IOException;
import java.util.Map;
import java.util.Optional;

/** The Secrets of one namespace. */
interface Secrets {

  /**
   * @param version changes with every write
   * @param data base64 values by key
   */
  record Secret(String version, Map<String, String> data) {}

  Optional<Secret> get(String name) throws IOException, InterruptedException;

  /**
   * Creates a Secret, or sets keys of an existing one.
   *
   * @param before what {@link #get} returned
   * @throws IOException also if the Secret was created or changed since
   */
  void write(String name, Optional<Secret> before, Map<String, String> data)
      throws IOException, InterruptedException;
}
