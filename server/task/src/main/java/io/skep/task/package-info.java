/**
 * Runs swarm tasks as containers on this node.
 *
 * <ul>
 *   <li>{@link EngineExecutor}, {@link EngineController}: implements {@code agent.exec} on the engine.
 *   <li>{@link EngineVolumeOperator}, {@link MoveSource}, {@link MoveTarget}, {@link CheckpointTaker},
 *       {@link CheckpointRestorer}: volume operations.
 *   <li>{@link HostPathCheck}, {@link HostPathCheckpoints}, {@link PathSwap}: checks a host path's disk and files;
 *       copies it for a safe update; replaces it and sets the former files aside.
 *   <li>{@link EngineReplicas}, {@link EngineReplica}, {@link ReplicaConverter}: this node's replicas; conversions.
 *   <li>{@link PeriodicSource}, {@link PeriodicTarget}, {@link CopyInstaller}, {@link SourceLeases},
 *       {@link LeaseGuard}: periodic copies: a pass, installing the copy, the writers' lease.
 *   <li>{@link StandbyChecker}, {@link ImageKeeper}, {@link ReplicationProbe}: whether this node could take over; its
 *       spare images; tries DRBD.
 *   <li>{@link TaskObserver}, {@link TaskCheck}, {@link QueueWatch}, {@link ReachabilityFilter}: checks, repairs and
 *       reports the reachability of running tasks.
 *   <li>{@link StorageWatch}: reports the mounts that take no writes.
 * </ul>
 */
@NullMarked
package io.skep.task;

import org.jspecify.annotations.NullMarked;
