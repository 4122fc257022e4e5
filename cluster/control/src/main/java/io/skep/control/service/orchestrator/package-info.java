/**
 * Reconciliation of services with their tasks: scaling, rolling updates, restarts and task history.
 *
 * <ul>
 *   <li>{@link ReplicatedOrchestrator}, {@link Updater}, {@link RestartSupervisor}, {@link TaskReaper}: replicas, jobs,
 *       updates, restarts, task history.
 *   <li>{@link ScheduleSupervisor}, {@link StartOrder}: starts scheduled runs; holds tasks for their dependencies.
 * </ul>
 */
@NullMarked
package io.skep.control.service.orchestrator;

import org.jspecify.annotations.NullMarked;
