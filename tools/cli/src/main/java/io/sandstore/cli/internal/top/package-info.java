/** The live view of a cluster or a mount. */
@NullMarked
package io.sandstore.cli.internal.top;

import org.jspecify.annotations.NullMarked;
