/** Publishes directories as named, immutable versions of models and data sets (decision 144). */
@NullMarked
package io.sandstore.trees.model;

import org.jspecify.annotations.NullMarked;
