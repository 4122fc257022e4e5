/** Checks that the history of real managers is linearizable under faults. */
@NullMarked
package io.skep.e2e.torture;

import org.jspecify.annotations.NullMarked;
