/**
 * Places tasks on the nodes that have the sources of their bind mounts, and creates a source that no node has.
 *
 * <p>Start with {@link BindLocator} and {@link BindPlacement}.
 */
@NullMarked
package io.skep.control.data.bind;

import org.jspecify.annotations.NullMarked;
