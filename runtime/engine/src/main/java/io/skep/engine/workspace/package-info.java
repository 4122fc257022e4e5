/**
 * Engine support for image builds: workspaces, step containers, layers and the build cache.
 *
 * <p>Step containers have no {@code InitLayer}. Start with {@link BuildWorkspace}, {@link StepContainers} and
 * {@link StepLayers}.
 */
@NullMarked
package io.skep.engine.workspace;

import org.jspecify.annotations.NullMarked;
