package io.sandstore.experiment.internal.runner;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;

/** A JSON array with the latest result of each benchmark. It supports one writer at a time. */
public record ResultFile(Path path) {

  private static final ObjectMapper JSON =
      new ObjectMapper().enable(DeserializationFeature.FAIL_ON_NULL_CREATOR_PROPERTIES);

  public static ResultFile standard() {
    return inCheckout(Checkout.resolve(""));
  }

  public static ResultFile inCheckout(Path root) {
    return new ResultFile(root.resolve("target/benchmarks.json"));
  }

  /** Returns all results, or none if the file does not exist. */
  public List<Result> read() throws IOException {
    try {
      return Files.exists(path)
          ? List.of(JSON.readValue(path.toFile(), Result[].class))
          : List.of();
    } catch (JsonProcessingException e) {
      throw new IOException(
          path + " is not a file of benchmark results: " + e.getOriginalMessage(), e);
    }
  }

  /** Returns the result of one benchmark, and fails if there is none. */
  public Result read(String name) throws IOException {
    List<Result> all = read();
    List<String> names = all.stream().map(Result::name).toList();
    if (!names.contains(name)) {
      throw new IOException("%s has no result of %s; it has %s".formatted(path, name, names));
    }
    return all.get(names.indexOf(name));
  }

  /** Replaces the result of the same name. */
  void put(Result result) throws IOException {
    List<Result> all = new ArrayList<>(read());
    all.removeIf(old -> old.name().equals(result.name()));
    all.add(result);
    writeAtomically(path, all);
  }

  /** Writes a value as JSON, so that a killed process leaves the old or the new file. */
  public static void writeAtomically(Path file, Object value) throws IOException {
    Path written = file.resolveSibling(file.getFileName() + ".new");
    Files.createDirectories(Objects.requireNonNull(file.toAbsolutePath().getParent()));
    JSON.writerWithDefaultPrettyPrinter().writeValue(written.toFile(), value);
    Files.move(written, file, StandardCopyOption.ATOMIC_MOVE, StandardCopyOption.REPLACE_EXISTING);
  }
}
