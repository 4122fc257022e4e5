/** The interfaces between the agent and the engine that runs task containers. */
@NullMarked
package io.skep.agent.exec;

import org.jspecify.annotations.NullMarked;
