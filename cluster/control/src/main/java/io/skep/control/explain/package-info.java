/** Explanations of service, task and node states for {@code skep why}, and node conditions. */
@NullMarked
package io.skep.control.explain;

import org.jspecify.annotations.NullMarked;
