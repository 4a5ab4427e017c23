package io.sandstore.mcp;

import io.sandstore.host.internal.Digests;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** The validated arguments of a tool call. A null counts as omitted. */
final class Arguments {
  private final Map<String, Object> values = new TreeMap<>();

  Arguments(List<Parameter> parameters, Map<String, Object> given) throws PosixException {
    List<String> names = parameters.stream().map(Parameter::name).toList();
    for (String name : given.keySet()) {
      if (!names.contains(name)) {
        throw invalid("unknown argument " + name + ": this tool takes " + names);
      }
    }
    for (Parameter parameter : parameters) {
      Object value = given.get(parameter.name());
      if (value != null) {
        parameter.check(value);
        values.put(parameter.name(), value);
      } else if (parameter.required()) {
        throw invalid("argument " + parameter.name() + " is required");
      }
    }
  }

  /** Returns a string, or "" if it was omitted. */
  String text(String name) {
    return values.get(name) instanceof String text ? text : "";
  }

  long number(String name, long otherwise) {
    return values.get(name) instanceof Number number ? number.longValue() : otherwise;
  }

  boolean flag(String name) {
    return values.get(name) instanceof Boolean flag && flag;
  }

  /** Returns a hash of all arguments except {@code token}, regardless of their order. */
  String digest() {
    Map<String, Object> bound = new TreeMap<>(values);
    bound.remove("token");
    return HexFormat.of().formatHex(Digests.create("SHA-256").digest(Json.bytes(bound)));
  }

  static PosixException invalid(String message) {
    return new PosixException(Errno.EINVAL, message);
  }
}
