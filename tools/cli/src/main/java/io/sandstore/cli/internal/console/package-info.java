/** The command {@code ui}, which starts the web console and opens it in a browser. */
@NullMarked
package io.sandstore.cli.internal.console;

import org.jspecify.annotations.NullMarked;
