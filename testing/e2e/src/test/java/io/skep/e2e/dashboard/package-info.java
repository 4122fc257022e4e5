/** The dashboard in a real browser. */
@NullMarked
package io.skep.e2e.dashboard;

import org.jspecify.annotations.NullMarked;
