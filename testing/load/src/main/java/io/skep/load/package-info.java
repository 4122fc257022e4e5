/** The load generator: simulated agents that measure the cost of a large cluster to Skep or Docker managers. */
@NullMarked
package io.skep.load;

import org.jspecify.annotations.NullMarked;
