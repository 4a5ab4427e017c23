package io.sandstore.experiment.internal.runner;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.util.DefaultIndenter;
import com.fasterxml.jackson.core.util.DefaultPrettyPrinter;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.ObjectWriter;
import io.sandstore.host.internal.LocalFiles;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;

/** A JSON array with the latest result of each benchmark. It supports one writer at a time. */
public record ResultFile(Path path) {

  private static final ObjectMapper JSON =
      new ObjectMapper().enable(DeserializationFeature.FAIL_ON_NULL_CREATOR_PROPERTIES);

  /** Returns the file that $BENCH_FILE names, or else the checkout's. */
  public static ResultFile standard() {
    String named = System.getenv().getOrDefault("BENCH_FILE", "");
    return named.isEmpty() ? inCheckout(Checkout.resolve("")) : new ResultFile(Path.of(named));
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
    write(all);
  }

  /** Replaces all results. Each sample takes one line. */
  void write(List<Result> all) throws IOException {
    DefaultPrettyPrinter lines =
        new DefaultPrettyPrinter()
            .withObjectIndenter(new DefaultPrettyPrinter.FixedSpaceIndenter())
            .withArrayIndenter(new DefaultIndenter(" ", "\n"));
    replace(path, JSON.writer(lines), all);
  }

  /** Writes a value as JSON, so that a killed process leaves the old or the new file. */
  public static void writeAtomically(Path file, Object value) throws IOException {
    replace(file, JSON.writerWithDefaultPrettyPrinter(), value);
  }

  private static void replace(Path file, ObjectWriter writer, Object value) throws IOException {
    Files.createDirectories(Objects.requireNonNull(file.toAbsolutePath().getParent()));
    LocalFiles.replace(
        file, ByteBuffer.wrap(writer.writeValueAsBytes(value)), LocalFiles.Access.DEFAULT);
  }
}
