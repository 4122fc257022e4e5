/**
 * The node agent: keeps a dispatcher session with a manager, runs the assigned tasks and reports their status.
 *
 * <p>Start with {@link Agent} and {@link AgentCore}.
 */
@NullMarked
package io.skep.agent;

import org.jspecify.annotations.NullMarked;
