/**
 * Observes and changes one host: Skep or Docker Engine, its configuration and its firewall.
 *
 * <p>There is one driver per kind of host. Start with {@link HostDriver}, {@link SkepHost}, {@link LinuxDockerHost} and
 * {@link WindowsDockerHost}.
 */
@NullMarked
package io.skep.provision.host;

import org.jspecify.annotations.NullMarked;
