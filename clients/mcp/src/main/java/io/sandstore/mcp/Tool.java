package io.sandstore.mcp;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.sandstore.host.Failures;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;

/** A tool, independent of the protocol generation that serves it. */
record Tool(String name, String description, Effect effect, List<Parameter> parameters, Body body) {
  enum Effect {
    READS,
    ADDS,
    DESTROYS
  }

  interface Body {
    ObjectNode run(Arguments arguments) throws IOException;
  }

  /** A JSON object, or an error message that starts with its errno. */
  record Result(String text, boolean isError) {}

  static Tool reading(String name, String description, Body body, Parameter... parameters) {
    return new Tool(name, description, Effect.READS, List.of(parameters), body);
  }

  static Tool adding(String name, String description, Body body, Parameter... parameters) {
    return new Tool(name, description, Effect.ADDS, List.of(parameters), body);
  }

  Map<String, Object> schema() {
    Map<String, Object> properties = new LinkedHashMap<>();
    parameters.forEach(parameter -> properties.put(parameter.name(), parameter.schema()));
    Map<String, Object> schema = new LinkedHashMap<>();
    schema.put("type", "object");
    schema.put("properties", properties);
    schema.put(
        "required", parameters.stream().filter(Parameter::required).map(Parameter::name).toList());
    schema.put("additionalProperties", false);
    return schema;
  }

  Result call(@Nullable Map<String, Object> given) {
    try {
      return new Result(
          body.run(new Arguments(parameters, given == null ? Map.of() : given)).toString(), false);
    } catch (IOException e) {
      return new Result(Json.clip(errno(e) + ": " + Failures.describe(e)), true);
    } catch (RuntimeException | LinkageError e) {
      LoggerFactory.getLogger(Tool.class).error("tool {} failed unexpectedly", name, e);
      Errno errno = e instanceof IllegalArgumentException ? Errno.EINVAL : Errno.EIO;
      return new Result(Json.clip(errno + ": " + Failures.describe(e)), true);
    }
  }

  static Errno errno(IOException failure) {
    return failure instanceof PosixException posix ? posix.errno() : Errno.EIO;
  }
}
