/**
 * A node's report about its projects.
 *
 * <p>Start with {@link io.skep.task.project.ProjectReporter}.
 */
@NullMarked
package io.skep.task.project;

import org.jspecify.annotations.NullMarked;
