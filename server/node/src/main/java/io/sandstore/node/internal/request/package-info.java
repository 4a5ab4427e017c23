/** The path of a request from the handshake to the log, the namespace or the block plane. */
@NullMarked
package io.sandstore.node.internal.request;

import org.jspecify.annotations.NullMarked;
