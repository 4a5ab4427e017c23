/** The rules for trees and snapshots that nodes and clients share. Not API. */
@NullMarked
package io.sandstore.tree.internal;

import org.jspecify.annotations.NullMarked;
