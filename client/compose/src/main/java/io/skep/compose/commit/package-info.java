/**
 * Deploys one commit of a followed repository, in a child process of the leader's daemon.
 *
 * <p>The process is confined to its checkout. Start with {@link CommitDeployer}, {@link CommitDigests},
 * {@link CheckoutFiles} and {@link CommitBuilds}.
 */
@NullMarked
package io.skep.compose.commit;

import org.jspecify.annotations.NullMarked;
