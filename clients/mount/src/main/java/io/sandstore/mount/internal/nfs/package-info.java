/**
 * A mount through the operating system's NFS client: an NFSv3 server (RFC 1813) on loopback.
 *
 * <p>{@code NfsMount} runs the server and the system's mount command. {@code NfsService}
 * authenticates each call and passes it to {@code Procedures}, which works on one {@code Export}.
 */
@NullMarked
package io.sandstore.mount.internal.nfs;

import org.jspecify.annotations.NullMarked;
