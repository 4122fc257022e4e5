/**
 * Assignment of tasks to nodes, and eviction of tasks whose node no longer fits.
 *
 * <ul>
 *   <li>{@link Scheduler}, {@link NodeFilters}, {@link ConstraintEnforcer}: task placement.
 *   <li>{@link PlacementRule}, {@link TaskPlacement}, {@link NodeFit}, {@link TrialPlacement}: the rules beyond the
 *       filters, for pending tasks, standbys and moves; the scheduler on trial, for previews.
 *   <li>{@link NetworkPlacement}, {@link GroupFit}, {@link CompanionSupervisor}: tasks that share a network namespace.
 *   <li>{@link NearPlacement}, {@code control.model.NearGroups}: services that prefer one node ({@code io.skep.near});
 *       the client's {@code SocketPlanner} chooses them.
 * </ul>
 */
@NullMarked
package io.skep.control.service.scheduler;

import org.jspecify.annotations.NullMarked;
