/**
 * Runs the features' I/O on the leader. It uses real threads, so it is not part of the simulation.
 *
 * <p>Runners start with leadership, and their jobs are retried, canceled and reported here. Start with
 * {@link RunnerHost} and {@link FailureStreak}.
 */
@NullMarked
package io.skep.manager.runner;

import org.jspecify.annotations.NullMarked;
