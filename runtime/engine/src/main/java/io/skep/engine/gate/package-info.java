/**
 * Decides whether a container may start on its data. Every start passes {@link StartGate}: a user's, a restart, one by
 * a restart policy or after a boot, and a task's. It needs no manager.
 *
 * <ul>
 *   <li>{@link StartRule}, {@link StartRefusal}: one reason to refuse a start, and its result.
 *   <li>{@link StackDataRule}, {@link StackClaimStore}: keeps Docker Compose off the data of a stack.
 *   <li>{@link SecondServerRule}, {@link DatabaseServer}, {@link DatabaseKind}: one database server per directory.
 *   <li>{@link TaskWriterRule}: the stricter form of that rule for a task, which can wait.
 *   <li>{@link Writers}, {@link DataLocations}, {@link ContainerCommand}: a container's mounts, their files and its
 *       programs.
 * </ul>
 */
@NullMarked
package io.skep.engine.gate;

import org.jspecify.annotations.NullMarked;
