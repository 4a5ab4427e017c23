/** The command {@code workspace}: creates, reviews, merges and removes workspaces for agents. */
@NullMarked
package io.sandstore.cli.internal.workspace;

import org.jspecify.annotations.NullMarked;
