/**
 * Lets the installed git merge the repositories of a workspace (decision 131). Git works on local
 * copies that have no hooks and only our configuration. Start with {@code GitMerge}.
 */
@NullMarked
package io.sandstore.workspaces.git;

import org.jspecify.annotations.NullMarked;
