/** Checks and reports that cover the whole repository. */
@NullMarked
package io.sandstore.checks;

import org.jspecify.annotations.NullMarked;
