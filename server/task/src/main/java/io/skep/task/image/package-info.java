/**
 * The images of tasks: pulls, copies from other nodes, and spares for a failover.
 *
 * <p>Start with {@link TaskImages} and {@link ImageKeeper}.
 */
@NullMarked
package io.skep.task.image;

import org.jspecify.annotations.NullMarked;
