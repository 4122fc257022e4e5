/** One-off tasks, which run a command for {@code skep run} and end with their client. */
@NullMarked
package io.skep.control.oneoff;

import org.jspecify.annotations.NullMarked;
