/**
 * The cluster's view of projects, derived from the nodes' reports and never stored.
 *
 * <p>Start with {@link io.skep.control.project.Project}.
 */
@NullMarked
package io.skep.control.project;

import org.jspecify.annotations.NullMarked;
