/** The reads, writes, locks and buffers of open files. */
@NullMarked
package io.sandstore.client.internal.io;

import org.jspecify.annotations.NullMarked;
