/** A Model Context Protocol server on the client library (decision 61). */
@NullMarked
package io.sandstore.mcp;

import org.jspecify.annotations.NullMarked;
