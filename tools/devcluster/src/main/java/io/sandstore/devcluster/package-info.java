/**
 * What tests, the demo and people share: three nodes on this machine ({@link
 * io.sandstore.devcluster.LocalCluster}), a walk through all that must work ({@link
 * io.sandstore.devcluster.Smoke}), an outage measured ({@link io.sandstore.devcluster.Failover}).
 */
@NullMarked
package io.sandstore.devcluster;

import org.jspecify.annotations.NullMarked;
