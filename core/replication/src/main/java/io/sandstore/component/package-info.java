/**
 * Interfaces for components in your own jar: a {@link BlockMedium}, a {@link BlockCodec}, an {@link
 * EvictionPolicy} or a {@link PlacementPolicy}.
 *
 * <p>Implement the interface and its {@code Provider}, list the provider's class in {@code
 * META-INF/services/io.sandstore.component.Component}, put the jar in {@code extensions/}, and name
 * the component in a profile file. Sand Store adds replication, checksums, repair, scaling and
 * metrics.
 */
@NullMarked
package io.sandstore.component;

import org.jspecify.annotations.NullMarked;
