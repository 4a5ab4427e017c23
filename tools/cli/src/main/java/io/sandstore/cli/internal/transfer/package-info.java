/** Copies trees: put, get, cp, sync, backup, restore and import. */
@NullMarked
package io.sandstore.cli.internal.transfer;

import org.jspecify.annotations.NullMarked;
