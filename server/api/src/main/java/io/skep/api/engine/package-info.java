/** Endpoints for the objects of the local engine: containers, exec processes, images, builds and volumes. */
@NullMarked
package io.skep.api.engine;

import org.jspecify.annotations.NullMarked;
