/** Runs the examples of the manual. */
@NullMarked
package io.skep.e2e.manual;

import org.jspecify.annotations.NullMarked;
