/** The Kubernetes CSI driver: a volume is a directory with a quota (decision 62). */
@NullMarked
package io.sandstore.csi;

import org.jspecify.annotations.NullMarked;
