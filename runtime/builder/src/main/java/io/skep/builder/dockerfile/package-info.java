/**
 * Parses and lints Dockerfiles as BuildKit does. It performs no I/O and knows nothing of the engine or images.
 *
 * <p>Start with {@link Dockerfile} and {@link DockerfileReader}.
 */
@NullMarked
package io.skep.builder.dockerfile;

import org.jspecify.annotations.NullMarked;
