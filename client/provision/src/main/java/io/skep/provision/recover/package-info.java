/**
 * {@code skep recover}: brings a cluster and its apps back. Each step acts on what the cluster reports, so a second run
 * continues the first.
 *
 * <ul>
 *   <li>{@link ClusterRecovery}, {@link RecoveryPlan}: on a new machine, from a backup.
 *   <li>{@link SurvivorRecovery}, {@link SurvivorPlan}: on a node that has survived, from the newest data of each app.
 * </ul>
 */
@NullMarked
package io.skep.provision.recover;

import org.jspecify.annotations.NullMarked;
