/**
 * {@code skep app}: the commands that work on projects and stacks alike.
 *
 * <p>Start with {@link io.skep.cli.app.AppCommand}.
 */
@NullMarked
package io.skep.cli.app;

import org.jspecify.annotations.NullMarked;
