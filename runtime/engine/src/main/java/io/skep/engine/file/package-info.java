/**
 * Safe access from the host to the files of containers and volumes: path resolution, mounts and tar archives.
 *
 * <p>Start with {@link ConfinedRoot}, {@link MountedRoot}, {@link TreeArchive} and {@link PaxInput}.
 */
@NullMarked
package io.skep.engine.file;

import org.jspecify.annotations.NullMarked;
