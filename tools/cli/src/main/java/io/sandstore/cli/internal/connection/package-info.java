/** Turns arguments into a client, and into paths in its cluster. */
@NullMarked
package io.sandstore.cli.internal.connection;

import org.jspecify.annotations.NullMarked;
