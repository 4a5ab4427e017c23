package io.sandstore.mcp;

import java.util.List;

/** The release, instructions and tools that both protocol generations serve. */
record Catalog(String version, String instructions, List<Tool> tools) {
  static final String SERVER_NAME = "sandstore";
}
