/**
 * Deploys stacks from git repositories.
 *
 * <p>The leader polls, checks out, and deploys in a child process. Start with {@link FollowRunner},
 * {@link FollowScheduler}, {@link GitClient}, {@link CommitCheckout} and {@link DeployerProcess}.
 */
@NullMarked
package io.skep.follow;

import org.jspecify.annotations.NullMarked;
