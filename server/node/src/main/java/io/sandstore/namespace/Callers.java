package io.sandstore.namespace;

import io.sandstore.wire.Credentials;

/** Maps the credentials of a request to the access rules that apply to it. */
final class Callers {

  private Callers() {}

  /**
   * Returns the caller's access rules. Credentials are ignored below the feature level that
   * introduced them.
   *
   * @param named whether the request carries credentials
   * @throws Refused EACCES if the user may not access files, EINVAL if the credentials are invalid
   */
  static Access identify(NamespaceState state, boolean named, Credentials credentials) {
    if (!credentials.getUser().isEmpty() && state.level.includes(FeatureLevel.ACCOUNTS)) {
      return Confined.of(state, credentials);
    }
    return named && state.isPosix() ? Access.of(credentials) : Access.unchecked();
  }
}
