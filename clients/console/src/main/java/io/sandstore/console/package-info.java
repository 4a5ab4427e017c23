/** The web console: its server and its pages. */
@NullMarked
package io.sandstore.console;

import org.jspecify.annotations.NullMarked;
