/**
 * Hosts in network namespaces, their clusters, and the helpers that tests of all areas share.
 *
 * <p>Start with {@link Lab}, {@link LabSwarm}, {@link DebianLab}, {@link WindowsStandIn} and {@link SkepCli}.
 */
@NullMarked
package io.skep.e2e.lab;

import org.jspecify.annotations.NullMarked;
