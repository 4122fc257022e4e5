/**
 * The leader's decision logic, as pure functions with no I/O, threads, clock or random source of their own.
 * {@link io.skep.control.ControlLoop} composes the command handlers and control loops of the subpackages.
 *
 * <p>Start with {@link ControlLoop} and {@link LoopPhases}.
 */
@NullMarked
package io.skep.control;

import org.jspecify.annotations.NullMarked;
