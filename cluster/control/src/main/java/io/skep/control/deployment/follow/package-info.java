/**
 * The state of stacks that follow git repositories.
 *
 * <p>It also covers drift, and git servers in the cluster. Start with {@link FollowTransitions}, {@link FollowStatus},
 * {@link StackDrift} and {@link HostedRepository}.
 */
@NullMarked
package io.skep.control.deployment.follow;

import org.jspecify.annotations.NullMarked;
