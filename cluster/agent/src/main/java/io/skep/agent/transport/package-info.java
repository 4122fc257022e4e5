/** Connections from a node to managers, and the choice of a manager. */
@NullMarked
package io.skep.agent.transport;

import org.jspecify.annotations.NullMarked;
