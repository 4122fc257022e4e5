/** Deploys stacks from git repositories. */
@NullMarked
package io.skep.follow;

import org.jspecify.annotations.NullMarked;
