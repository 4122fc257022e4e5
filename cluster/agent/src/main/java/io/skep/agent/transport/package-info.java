/**
 * Connections from a node to managers, and the choice of a manager.
 *
 * <p>Start with {@link ManagerConnector} and {@link KnownManagers}.
 */
@NullMarked
package io.skep.agent.transport;

import org.jspecify.annotations.NullMarked;
