/**
 * Node sessions: registration, failure detection, assignments and task status updates.
 *
 * <p>Start with {@link Dispatcher}, {@link NodeSession} and {@link AssignmentSet}.
 */
@NullMarked
package io.skep.manager.dispatcher;

import org.jspecify.annotations.NullMarked;
