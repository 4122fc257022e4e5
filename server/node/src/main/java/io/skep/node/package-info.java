/**
 * The swarm membership of this node: init, join, role changes, unlock and leave, and the state that it stores on disk.
 */
@NullMarked
package io.skep.node;

import org.jspecify.annotations.NullMarked;
