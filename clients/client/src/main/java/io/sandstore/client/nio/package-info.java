/**
 * The implementation of the java.nio.file provider. It is not supported API: programs use {@code
 * java.nio.file} and {@code io.sandstore.client.SandFileSystemProvider}.
 *
 * <p>This package depends on the client. The provider class, whose released name keeps it in the
 * parent package, is the only class there that may depend on this one.
 */
@NullMarked
package io.sandstore.client.nio;

import org.jspecify.annotations.NullMarked;
