/** Safe access from the host to the files of containers and volumes: path resolution, mounts and tar archives. */
@NullMarked
package io.skep.engine.file;

import org.jspecify.annotations.NullMarked;
