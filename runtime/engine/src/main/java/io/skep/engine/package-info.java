/**
 * The container engine: assembles containers, images, volumes, networks and builds on containerd.
 *
 * <p>Start with {@link Engine}.
 */
@NullMarked
package io.skep.engine;

import org.jspecify.annotations.NullMarked;
