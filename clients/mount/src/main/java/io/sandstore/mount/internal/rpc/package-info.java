/** A server for ONC RPC on streams (RFC 5531) and its encoding XDR (RFC 4506). It knows no NFS. */
@NullMarked
package io.sandstore.mount.internal.rpc;

import org.jspecify.annotations.NullMarked;
