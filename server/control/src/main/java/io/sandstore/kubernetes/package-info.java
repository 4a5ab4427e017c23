/**
 * Creates, checks and renews the Secrets of a deployment. Start at {@link
 * io.sandstore.kubernetes.SecretMaintenance}.
 */
@NullMarked
package io.sandstore.kubernetes;

import org.jspecify.annotations.NullMarked;
