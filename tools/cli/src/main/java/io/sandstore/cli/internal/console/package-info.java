/** The command {@code ui}: the server and the routes of the web console. */
@NullMarked
package io.sandstore.cli.internal.console;

import org.jspecify.annotations.NullMarked;
