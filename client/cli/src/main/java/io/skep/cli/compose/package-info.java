/**
 * {@code skep compose}: the commands of Docker Compose, as a front for the planner and the deployments of stacks.
 *
 * <p>Start with {@link ComposeCommand}.
 */
@NullMarked
package io.skep.cli.compose;

import org.jspecify.annotations.NullMarked;
