/** Renders the Kubernetes manifests of a deployment. */
@NullMarked
package io.sandstore.manifests;

import org.jspecify.annotations.NullMarked;
