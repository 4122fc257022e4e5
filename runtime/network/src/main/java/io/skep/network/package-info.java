/**
 * The networks of this host as the Docker API presents them, and the sandboxes of containers.
 *
 * <ul>
 *   <li>{@link Networks}, {@link NetworkStore}, {@link NetworkValidator}, {@link SubnetAllocator}: a host's networks
 *       and their subnets.
 *   <li>{@link LocalNetworking}, {@link SandboxEndpoints}, {@link PortPublisher}, {@link ContainerResolver},
 *       {@link LegacyLinks}: container sandboxes: endpoints, ports, DNS names, {@code --link}.
 *   <li>{@link SandboxCheck}, {@link SandboxObserver}, {@link ListenerForwarding}: compares and repairs the inside of a
 *       task's namespace, and lists its sockets.
 *   <li>{@link SandboxIsolation}: the packet filter of an isolated task.
 *   <li>{@link NetworkCheck}, {@link HostReconciler}, {@link HostNetworkReconciler}, {@link SandboxRecovery}: compares
 *       and repairs kernel state.
 *   <li>{@link RouteDiversions}, {@link ResolverWatch}: names the routes of other programs that take Skep's traffic;
 *       follows the host's DNS settings.
 * </ul>
 */
@NullMarked
package io.skep.network;

import org.jspecify.annotations.NullMarked;
