/** Starts further JVMs of this program. Not API. */
@NullMarked
package io.sandstore.testkit.internal;

import org.jspecify.annotations.NullMarked;
