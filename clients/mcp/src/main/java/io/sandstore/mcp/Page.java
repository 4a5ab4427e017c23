package io.sandstore.mcp;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.sandstore.rpc.PosixException;
import java.util.Base64;

/** Collects the entries of a result while they fit in a response. Not thread-safe. */
final class Page {
  /** Leaves 8 KiB of a response for the JSON-RPC envelope and a cursor that holds a path. */
  static final int BYTES_MAX = 56 << 10;

  static final int ENTRIES_MAX = 1000;
  private static final int DEFAULT_ENTRIES = 200;

  static final Parameter CURSOR =
      Parameter.text("cursor", "next_cursor of the previous call with the same arguments")
          .optional();
  static final Parameter LIMIT =
      Parameter.number(
          "limit", "Maximum entries (default " + DEFAULT_ENTRIES + ")", 1, ENTRIES_MAX);

  private final ObjectNode result = Json.object();
  private final ArrayNode entries = result.putArray("entries");
  private final long limit;
  private int freeBytes;

  Page(Arguments arguments) {
    this(arguments.number("limit", DEFAULT_ENTRIES), BYTES_MAX);
  }

  Page(long limit, int bytes) {
    this.limit = limit;
    this.freeBytes = bytes;
  }

  /** Adds an entry, or returns false if the page is full. The first entry is always added. */
  boolean add(ObjectNode entry) {
    freeBytes -= Json.wireSize(entry);
    if (entries.size() == limit || (freeBytes < 0 && !entries.isEmpty())) {
      return false;
    }
    entries.add(entry);
    return true;
  }

  ObjectNode last() {
    return result;
  }

  ObjectNode continuedAt(String position) {
    return result.put("next_cursor", cursor(position));
  }

  static String cursor(String position) {
    return Base64.getUrlEncoder().withoutPadding().encodeToString(("@" + position).getBytes(UTF_8));
  }

  /** Returns the position in the argument {@code cursor}, or "" without one. */
  static String position(Arguments arguments) throws PosixException {
    String cursor = arguments.text("cursor");
    if (cursor.isEmpty()) {
      return "";
    }
    String decoded;
    try {
      decoded = new String(Base64.getUrlDecoder().decode(cursor), UTF_8);
    } catch (IllegalArgumentException _) {
      throw invalidCursor();
    }
    if (!decoded.startsWith("@")) {
      throw invalidCursor();
    }
    return decoded.substring(1);
  }

  static PosixException invalidCursor() {
    return Arguments.invalid("invalid cursor: pass next_cursor unchanged, or omit it");
  }
}
