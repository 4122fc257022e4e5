/**
 * The {@code skepd} daemon: assembles a node from its configuration, starts it, serves the API and shuts it down.
 *
 * <ul>
 *   <li>{@link Daemon}, {@link HostShutdown}, {@link ReadinessMonitor}: startup, wiring, shutdown; probes containerd
 *       and the disk.
 *   <li>{@link DockerApiMonitor}: finds Docker workers that accept the users' certificates.
 * </ul>
 */
@NullMarked
package io.skep.daemon;

import org.jspecify.annotations.NullMarked;
