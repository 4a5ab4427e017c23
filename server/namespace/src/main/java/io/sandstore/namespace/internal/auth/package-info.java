/** Maps a request's credentials to access rights, and confines users to their trees. */
@NullMarked
package io.sandstore.namespace.internal.auth;

import org.jspecify.annotations.NullMarked;
