/**
 * The dispatcher session: registration, heartbeats, assignments, status updates and log subscriptions.
 *
 * <p>Start with {@link AgentSession}, {@link AssignmentTracker} and {@link StatusQueue}.
 */
@NullMarked
package io.skep.agent.session;

import org.jspecify.annotations.NullMarked;
