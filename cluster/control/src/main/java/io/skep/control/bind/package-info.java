/** Places tasks on the nodes that have the sources of their bind mounts, and creates a source that no node has. */
@NullMarked
package io.skep.control.bind;

import org.jspecify.annotations.NullMarked;
