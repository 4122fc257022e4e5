/**
 * Remembers which data each mount of a stack has used, and brings its tasks back to that data.
 *
 * <ul>
 *   <li>{@link DataRecorder}, {@link DataLedger}, {@link DataPlacement}, {@link DataChecks}: remembers the data of each
 *       mount of a stack, and brings tasks back to it.
 *   <li>{@link HostPathCopies}, {@link HostPathSurvey}, {@link ExpectedPaths}: the disk and files that each host path
 *       must have.
 *   <li>{@link DataChanges}, {@link DataAdvice}: the paths that a deployment takes away from their data, and the
 *       commands that carry it over.
 * </ul>
 */
@NullMarked
package io.skep.control.data.ledger;

import org.jspecify.annotations.NullMarked;
