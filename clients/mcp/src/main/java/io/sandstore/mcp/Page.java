package io.sandstore.mcp;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.sandstore.rpc.PosixException;
import java.util.Base64;

/** Collects the entries of a result while they fit in a response. Not thread-safe. */
final class Page {
  /**
   * Keeps a result with its cursor below 10,000 bytes. Some hosts cut the middle out of a longer
   * one and keep the cursor, so an agent would skip text while paging.
   */
  static final int BYTES_MAX = 8000;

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
    this(limit(arguments), BYTES_MAX);
  }

  Page(long limit, int bytes) {
    this.limit = limit;
    this.freeBytes = bytes;
  }

  static long limit(Arguments arguments) {
    return arguments.number("limit", DEFAULT_ENTRIES);
  }

  /** Adds an entry, or returns false if the page is full. The first entry is always added. */
  boolean add(ObjectNode entry) {
    int bytes = Json.wireSize(entry);
    int cursorBytes = bytes * 4 / 3; // A cursor holds a path like this one, in base64.
    freeBytes -= bytes;
    if (entries.size() == limit || (freeBytes < cursorBytes && !entries.isEmpty())) {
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
