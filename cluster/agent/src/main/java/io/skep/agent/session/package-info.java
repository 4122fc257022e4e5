/** The dispatcher session: registration, heartbeats, assignments, status updates and log subscriptions. */
@NullMarked
package io.skep.agent.session;

import org.jspecify.annotations.NullMarked;
