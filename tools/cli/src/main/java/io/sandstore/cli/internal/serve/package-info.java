/** Commands that serve a cluster to other programs: mount, S3, CSI and MCP. */
@NullMarked
package io.sandstore.cli.internal.serve;

import org.jspecify.annotations.NullMarked;
