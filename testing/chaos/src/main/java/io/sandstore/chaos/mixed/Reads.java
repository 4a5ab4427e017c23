package io.sandstore.chaos.mixed;

import com.google.protobuf.ByteString;
import io.sandstore.rpc.PosixException;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.function.Predicate;
import java.util.stream.Stream;

/** Checks what one client sees, and whether its actor may see it. */
record Reads(World world) {

  void read(Client client, String path) throws Exception {
    read(client, world.model, path);
  }

  void read(Client client, Tree tree, String path) throws Exception {
    ByteString expected = tree.get(path).contents();
    query(
            client,
            "read " + path,
            tree.may(client.actor(), path, Tree.READ),
            () -> client.read(path))
        .filter(actual -> !actual.equals(expected))
        .ifPresent(
            actual ->
                world.journal.fail(
                    client.label() + ": " + path + " " + Entry.mismatch(expected, actual)));
  }

  void list(Client client, String directory) throws Exception {
    Tree model = world.model;
    // An S3 listing may skip a directory that the user cannot read completely.
    Predicate<String> compared =
        path ->
            !(client instanceof S3Client)
                || !model.has(path)
                || !model.get(path).directory()
                || model.mayReadAll(client.actor(), path);
    List<String> expected =
        model.paths(directory).stream()
            .filter(path -> Tree.parent(path).equals(directory))
            .filter(compared)
            .toList();
    expect(
        client,
        "list " + directory,
        model.may(client.actor(), directory, Tree.READ),
        expected,
        () ->
            client.list(directory).stream()
                .filter(name -> !name.equals(World.UNMODELED))
                .map(name -> directory + "/" + name)
                .filter(compared)
                .sorted()
                .toList());
  }

  void listEverywhere(String directory) throws Exception {
    for (Client client : world.clients.longRunning()) {
      list(client, directory);
    }
  }

  void stat(Client.InPlace client, String path) throws Exception {
    List<String> expected =
        Stream.of(Entry.MODE, Entry.UID, Entry.GID).map(world.model.get(path)::get).toList();
    expect(
        client,
        "stat " + path,
        world.model.may(client.actor(), path, 0),
        expected,
        () -> client.stat(path));
  }

  private <T> void expect(
      Client client, String what, boolean permitted, T expected, Callable<T> call)
      throws Exception {
    query(client, what, permitted, call)
        .filter(actual -> !actual.equals(expected))
        .ifPresent(
            actual ->
                world.journal.fail(
                    "%s: %s returned %s, expected %s"
                        .formatted(client.label(), what, actual, expected)));
  }

  /** Repeats a call until it has a definite outcome. Returns nothing if it was rejected. */
  <T> Optional<T> query(Client client, String what, boolean permitted, Callable<T> call)
      throws Exception {
    world.clients.switchTo(client);
    Journal journal = world.journal;
    String text = client.label() + ": " + what;
    journal.log(text);
    while (true) {
      try {
        T result = call.call();
        journal.count(client.kind());
        journal.check(permitted, text + " succeeded without permission");
        return Optional.of(result);
      } catch (PosixException e) {
        journal.count(e.errno().name());
        if (!Errors.isUncertain(e)) {
          journal.check(
              !permitted && Errors.isDenial(e),
              text + " failed with " + e.errno() + ": " + e.getMessage());
          return Optional.empty();
        }
      }
      Thread.sleep(300);
      journal.requireOpen();
    }
  }
}
