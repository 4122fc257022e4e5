/** Runs the volume operations that the managers assign to this node, and reports on them. */
@NullMarked
package io.skep.agent.volume;

import org.jspecify.annotations.NullMarked;
