/**
 * Turns the projects that Docker Compose runs on a host into stacks.
 *
 * <p>Where a project's containers and files differ, the containers win. Start with {@link ProjectPlanner},
 * {@link ServiceReconciler} and {@link StackAdoption}.
 */
@NullMarked
package io.skep.compose.adopt;

import org.jspecify.annotations.NullMarked;
