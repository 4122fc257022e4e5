/**
 * Endpoints for the objects of the local engine: containers, exec processes, images, builds and volumes.
 *
 * <p>Start with {@link ContainerEndpoints} and {@link ImageEndpoints}.
 */
@NullMarked
package io.skep.api.engine;

import org.jspecify.annotations.NullMarked;
