/** Volumes and container mounts. */
@NullMarked
package io.skep.engine.volume;

import org.jspecify.annotations.NullMarked;
