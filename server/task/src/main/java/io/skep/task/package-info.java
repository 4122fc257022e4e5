/** The tasks of a swarm as containers of this node. */
@NullMarked
package io.skep.task;

import org.jspecify.annotations.NullMarked;
