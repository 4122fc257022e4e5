/** Assignment of tasks to nodes, and eviction of tasks whose node no longer fits. */
@NullMarked
package io.skep.control.scheduler;

import org.jspecify.annotations.NullMarked;
