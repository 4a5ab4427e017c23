/** Helpers for blocking calls, shared by nodes and clients. Not an API. */
@NullMarked
package io.sandstore.rpc.internal;

import org.jspecify.annotations.NullMarked;
