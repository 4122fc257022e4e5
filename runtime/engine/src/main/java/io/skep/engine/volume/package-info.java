/** Volumes, and what is mounted into containers. */
@NullMarked
package io.skep.engine.volume;

import org.jspecify.annotations.NullMarked;
