/** The lock table of one file, which nodes and clients both keep. Not supported API. */
@NullMarked
package io.sandstore.lock.internal;

import org.jspecify.annotations.NullMarked;
