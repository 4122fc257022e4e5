/**
 * Lets one operation at a time work on a volume or host path, and supervises the steps in which its app is down.
 *
 * <ul>
 *   <li>{@link Activities}, {@link ConflictTable}: which operation on data proceeds, waits or is refused. See
 *       docs/internals/volumes.md#activities.
 *   <li>{@link ActivityLeases}, {@link LeaseQueue}: requests that wait, and operations without a record; their client
 *       is {@code LeasedActivity} in {@code manager}.
 *   <li>{@link ActivitySupervisor}, {@link Holds}, {@link SupervisedOperation}: holds, stopped tasks, deadlines, undo
 *       and node loss.
 * </ul>
 */
@NullMarked
package io.skep.control.data.activity;

import org.jspecify.annotations.NullMarked;
