/**
 * Serves the BuildKit gRPC API that {@code docker build}, Buildx and Compose use, and runs its build jobs.
 *
 * <p>Start with {@link BuildKitServer}, {@link ControlService} and {@link BuildJob}.
 */
@NullMarked
package io.skep.builder.buildkit;

import org.jspecify.annotations.NullMarked;
