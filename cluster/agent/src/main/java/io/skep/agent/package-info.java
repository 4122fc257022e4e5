/** The node agent: keeps a dispatcher session with a manager, runs the assigned tasks and reports their status. */
@NullMarked
package io.skep.agent;

import org.jspecify.annotations.NullMarked;
