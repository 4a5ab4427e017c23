/** Drives the nodes through a check of the cluster. Start with {@code ClusterCheck}. */
@NullMarked
package io.sandstore.client.internal.check;

import org.jspecify.annotations.NullMarked;
