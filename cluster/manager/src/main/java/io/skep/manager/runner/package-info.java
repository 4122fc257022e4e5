/** Runs the features' I/O on the leader. It uses real threads, so it is not part of the simulation. */
@NullMarked
package io.skep.manager.runner;

import org.jspecify.annotations.NullMarked;
