/** The state of stacks that follow git repositories. */
@NullMarked
package io.skep.control.follow;

import org.jspecify.annotations.NullMarked;
