package io.sandstore.namespace.internal.auth;

import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.state.Access;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.wire.Command;
import io.sandstore.wire.Credentials;
import java.util.List;
import java.util.Optional;

/** Maps the credentials of a request to the access rules that apply to it. */
public final class Callers {

  public static final Access.Checked ROOT = new Access.Checked(0, 0, List.of());

  private Callers() {}

  /** Returns the IDs of a caller. One without credentials counts as root. */
  public static Access.Checked ids(Access caller) {
    return (caller instanceof Confined user ? user.modes() : caller) instanceof Access.Checked ids
        ? ids
        : ROOT;
  }

  /**
   * Returns the caller's access rules. Credentials are ignored below the feature level that
   * introduced them.
   *
   * @param named whether the request carries credentials
   * @throws Refused EACCES if the user may not access files, EINVAL if the credentials are invalid
   */
  public static Access identify(NamespaceState state, boolean named, Credentials credentials) {
    if (!credentials.getUser().isEmpty() && state.semantics().confinesUsers()) {
      return Confined.of(state, credentials);
    }
    return named && state.semantics().isPosix() ? Access.of(credentials) : Access.unchecked();
  }

  /** Returns the uid and groups that apply to a caller, or empty if it is unchecked or refused. */
  public static Optional<Credentials> identity(NamespaceState state, Credentials credentials) {
    try {
      Access caller = identify(state, true, credentials);
      return (caller instanceof Confined user ? user.modes() : caller) instanceof Access.Checked ids
          ? Optional.of(
              Credentials.newBuilder()
                  .setUid(ids.uid())
                  .setGid(ids.gid())
                  .addAllGroups(ids.groups())
                  .build())
          : Optional.empty();
    } catch (Refused e) {
      return Optional.empty();
    }
  }

  /** Returns the uid of a user or reader that acts on its own behalf, otherwise 0. */
  public static int sessionOwner(NamespaceState state, Command command) {
    Credentials credentials = command.getCredentials();
    return credentials.getItself() && identify(state, true, credentials) instanceof Confined user
        ? user.uid()
        : 0;
  }
}
