/**
 * Runs the volume operations that the managers assign to this node, and reports on them.
 *
 * <ul>
 *   <li>{@link VolumeOperationRunner}, {@link ReplicaController}: runs volume operations and reports on them; decides
 *       what a replica does next.
 *   <li>{@link ReplicaHealer}, {@link ReplicaShutdown}: compares and repairs replicas; hands them over at a shutdown.
 * </ul>
 */
@NullMarked
package io.skep.agent.volume;

import org.jspecify.annotations.NullMarked;
