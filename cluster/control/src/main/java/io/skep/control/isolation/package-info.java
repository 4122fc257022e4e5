/** Keeps outside requests from a stack while a safe update may still restore its data. */
@NullMarked
package io.skep.control.isolation;

import org.jspecify.annotations.NullMarked;
