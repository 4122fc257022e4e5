/**
 * Converts a Compose project to the specs of the Engine API, without a cluster.
 *
 * <ul>
 *   <li>{@link StackConverter}, {@link ServiceConverter}: that tree to API specs, without a cluster.
 *   <li>{@link InPlaceMounts}: which relative paths stay in place on a node.
 * </ul>
 */
@NullMarked
package io.skep.compose.spec;

import org.jspecify.annotations.NullMarked;
