/** Serves the BuildKit gRPC API that {@code docker build}, Buildx and Compose use, and runs its build jobs. */
@NullMarked
package io.skep.builder.buildkit;

import org.jspecify.annotations.NullMarked;
