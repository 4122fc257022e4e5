/**
 * Container lifecycle on containerd: runs, standard streams, exec processes and health checks.
 *
 * <ul>
 *   <li>{@link Containers}, {@link Container}, {@link Execs}, {@link HealthMonitor}, {@link OperationLimit}: lifecycle,
 *       exec, health checks.
 *   <li>{@link ContainerRun}, {@link RunLauncher}, {@link RestartManager}, {@link AttachedClients},
 *       {@link ContainerRecovery}: a container's runs, restarts, attached clients and recovery.
 *   <li>{@link ContainerFiles}, {@link ContainerStatsCollector}, {@link ContainerUsage}, {@link ProcessTable}:
 *       {@code docker cp}, {@code stats} and {@code top}; counters for metrics.
 * </ul>
 */
@NullMarked
package io.skep.engine.container;

import org.jspecify.annotations.NullMarked;
