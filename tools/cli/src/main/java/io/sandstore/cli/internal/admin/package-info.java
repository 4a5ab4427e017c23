/** Commands that run nodes and manage members, certificates and accounts. */
@NullMarked
package io.sandstore.cli.internal.admin;

import org.jspecify.annotations.NullMarked;
