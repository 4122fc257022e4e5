/** Runs swarm tasks as containers on this node. */
@NullMarked
package io.skep.task;

import org.jspecify.annotations.NullMarked;
