/** Compose projects and real applications. */
@NullMarked
package io.skep.e2e.stack;

import org.jspecify.annotations.NullMarked;
