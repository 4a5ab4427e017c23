/** Commands that start a cluster on this machine: cluster, demo and failover. */
@NullMarked
package io.sandstore.cli.internal.local;

import org.jspecify.annotations.NullMarked;
