/**
 * Types and queries shared by the leader's commands and control loops.
 *
 * <ul>
 *   <li>{@link Loop}, {@link TaskStates}, {@link Constraints}, {@link HostOptionResolver}: shared types and predicates.
 *   <li>{@link ComposeBehaviour}: the label {@code io.skep.compose}: a task's first start, and setup services.
 *   <li>{@link WindowsLimit}: what keeps a task off Windows nodes. See
 *       docs/internals/containers.md#docker-engine-on-windows.
 *   <li>{@link ImageKeepers}, {@link ImageCopies}: the two nodes that keep an image which no registry has; the version
 *       that counts.
 * </ul>
 */
@NullMarked
package io.skep.control.model;

import org.jspecify.annotations.NullMarked;
