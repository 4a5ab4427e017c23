/** The HTTP server: connections, metrics, and the routing of a request to its handler. */
@NullMarked
package io.sandstore.s3.internal.server;

import org.jspecify.annotations.NullMarked;
