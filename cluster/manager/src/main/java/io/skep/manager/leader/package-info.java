/**
 * Command routing to the leader, and the execution of the control loop there.
 *
 * <p>The managers also agree on the time here. Start with {@link LeaderRuntime}, {@link CommandRouter},
 * {@link ManagerMembership} and {@link ClusterClock}.
 */
@NullMarked
package io.skep.manager.leader;

import org.jspecify.annotations.NullMarked;
