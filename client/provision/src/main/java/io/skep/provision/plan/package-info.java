/**
 * Compares the cluster file with the observed hosts, without I/O.
 *
 * <p>It also finds the changes that stop containers. Start with {@link ClusterPlanner}, {@link HostChecks} and
 * {@link Disruptions}.
 */
@NullMarked
package io.skep.provision.plan;

import org.jspecify.annotations.NullMarked;
