/**
 * Replaces the Docker Engine of a manager host with Skep, and back: the host's side of {@code skep cluster adopt}.
 *
 * <ul>
 *   <li>{@link HostAdoption}, {@link DockerDataCopy}, {@link EngineUnits}: {@code skepd adopt}: replaces Docker on one
 *       host, and back.
 *   <li>{@link ComposeHostSwitch}, {@link DockerReturn}, {@link DataMove}, {@link PlainContainerCopy}: the repeatable
 *       steps on a Compose host, in both directions; a volume's data is renamed, so it is never in both engines.
 *   <li>{@link DockerGuard}, {@link BootRecovery}: keeps Docker from starting; undoes or completes an interrupted
 *       switch at boot.
 * </ul>
 */
@NullMarked
package io.skep.daemon.adopt;

import org.jspecify.annotations.NullMarked;
