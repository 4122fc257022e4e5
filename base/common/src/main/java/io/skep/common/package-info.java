/**
 * Small types shared by several modules. The subpackages have those of one subject.
 *
 * <ul>
 *   <li>{@link EngineException}, {@link EngineEvent}, {@link NodeConditions}, {@link RpcErrors}: errors, events and
 *       node conditions.
 *   <li>{@link LeaderRunner}, {@link LeaderJob}, {@link ChildJvm}: a feature's work on the leader; keeps large
 *       libraries in a child process.
 *   <li>{@link Times}, {@link Timings}, {@link Digests}: times, durations of operations for metrics, and digests.
 * </ul>
 */
@NullMarked
package io.skep.common;

import org.jspecify.annotations.NullMarked;
