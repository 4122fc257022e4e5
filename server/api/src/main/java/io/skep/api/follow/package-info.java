/**
 * The endpoints of deployment from git.
 *
 * <p>The webhook is on a socket for HAProxy. Start with {@link FollowEndpoints} and {@link WebhookEndpoint}.
 */
@NullMarked
package io.skep.api.follow;

import org.jspecify.annotations.NullMarked;
