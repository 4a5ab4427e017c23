package io.sandstore.console;

import java.io.IOException;
import java.util.HashMap;
import java.util.Map;

/** The routes below {@code /api/}, by method and name. Filled before the server starts. */
final class Routes {
  private static final String PREFIX = "/api/";

  /** Returns a {@link Reply}, or a value to send as JSON. */
  interface Route {
    Object handle(Call call) throws IOException;
  }

  /** A route without a result. */
  interface Change {
    void apply(Call call) throws IOException;
  }

  private final Map<String, Route> routes = new HashMap<>();

  void get(String name, Route route) {
    routes.put("GET " + PREFIX + name, route);
  }

  void post(String name, Route route) {
    routes.put("POST " + PREFIX + name, route);
  }

  /** Adds a POST route without a result. */
  void change(String name, Change change) {
    post(
        name,
        call -> {
          change.apply(call);
          return Map.of();
        });
  }

  Reply dispatch(String method, String path, Call call) throws IOException {
    Route route = routes.get(method + " " + path);
    if (route == null) {
      return Reply.error(404, "NO_ROUTE", "no such route: " + method + " " + path);
    }
    Object result = route.handle(call);
    return result instanceof Reply reply ? reply : Reply.json(result);
  }
}
