/** Files of containers and volumes from outside, and mounts. */
@NullMarked
package io.skep.engine.file;

import org.jspecify.annotations.NullMarked;
