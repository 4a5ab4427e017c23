package io.sandstore.console;

import io.sandstore.client.SandstoreClient;
import io.sandstore.workspaces.WorkspaceLifecycle.Workspace;
import io.sandstore.workspaces.WorkspaceService;
import java.io.IOException;
import java.util.Map;
import java.util.Optional;

/** Finds, creates and discards workspaces. {@link ReviewRoutes} reviews and merges them. */
record WorkspaceRoutes(SandstoreClient client, WorkspaceService service) {
  void addTo(Routes routes) {
    routes.get(
        "workspaces/list",
        call -> new CopySearch(client).workspaces(call.path(), service.lifecycle()));
    routes.post("workspaces/create", this::create);
    routes.post("workspaces/discard", this::discard);
  }

  /** Returns the name for {@code sandstore workspace}, if the workspace has its own user. */
  private Map<String, String> create(Call call) throws IOException {
    Optional<String> user = Optional.of(call.optional("user")).filter(name -> !name.isEmpty());
    Optional<Workspace> agents =
        service.lifecycle().create(call.path(), call.path("to"), user, call.limits());
    return Map.of("name", agents.map(Workspace::name).orElse(""));
  }

  private WayBack discard(Call call) throws IOException {
    return WayBack.of(service.discard(call.path(), call.inode(), call.undoMode()));
  }
}
