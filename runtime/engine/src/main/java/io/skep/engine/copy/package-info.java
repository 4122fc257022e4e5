/**
 * An incremental, verified copy of directory trees over a byte stream, for volume moves, imports, exports and periodic
 * copies; and local copies for safe updates.
 *
 * <p>rsync is not used, because it cannot safely read a tree in which an untrusted container replaces directories with
 * symlinks, and because it can verify a copy only by reading all of it again while the task is stopped.
 *
 * <ul>
 *   <li>{@link TreeSender}, {@link TreeReceiver}, {@link TreeScanner}: incremental, verified copies of volumes.
 *   <li>{@link CopyRefresher}, {@link StandbyCopy}, {@link RoundJournal}: repeated passes over several trees, with
 *       stored manifests and an atomic commit.
 *   <li>{@link TreeMirror}, {@link ChangeFinder}, {@link TreeCapture}: local copies with reflinks; finds the changed
 *       files, or proves that there are none.
 * </ul>
 */
@NullMarked
package io.skep.engine.copy;

import org.jspecify.annotations.NullMarked;
