/**
 * {@code skep cluster shutdown}: stops the tasks in order, suspends the other loops, and waits for the nodes after the
 * boot.
 *
 * <p>Start with {@link ShutdownSupervisor} and {@link StopOrder}.
 */
@NullMarked
package io.skep.control.cluster.shutdown;

import org.jspecify.annotations.NullMarked;
