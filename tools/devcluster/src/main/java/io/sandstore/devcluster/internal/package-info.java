/** Starts further JVMs of this program. Not API. */
@NullMarked
package io.sandstore.devcluster.internal;

import org.jspecify.annotations.NullMarked;
