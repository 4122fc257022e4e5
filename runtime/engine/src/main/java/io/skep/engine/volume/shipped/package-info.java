/**
 * Writes the directories that a stack ships into volumes.
 *
 * <p>What was shipped is recorded in extended attributes of the {@code trusted} namespace. Containers cannot see them,
 * and moves and backups preserve them. Everything beside a volume's data directory can be rebuilt.
 *
 * <p>Start with {@link ShippedVolume}, {@link TreeUpdate}, {@link ReadOnlyTreeWriter}, {@link UndoLog} and
 * {@link VersionView}.
 */
@NullMarked
package io.skep.engine.volume.shipped;

import org.jspecify.annotations.NullMarked;
