/**
 * The projects of one engine: its containers from Docker Compose, and those with a restart policy.
 *
 * <p>Start with {@link io.skep.engine.project.LocalProject}.
 */
@NullMarked
package io.skep.engine.project;

import org.jspecify.annotations.NullMarked;
