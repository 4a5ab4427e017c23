/** Authentication, roles, block capabilities and the audit log. */
@NullMarked
package io.sandstore.node.internal.auth;

import org.jspecify.annotations.NullMarked;
