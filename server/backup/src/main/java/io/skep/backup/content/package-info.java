/**
 * Judges the snapshots of volumes by what they hold.
 *
 * <p>The volume's node does that, and stores the result in the snapshot's tags, which outlive the cluster state. Start
 * with {@link BackupJudge} and {@code backup.restic.SnapshotFacts}.
 */
@NullMarked
package io.skep.backup.content;

import org.jspecify.annotations.NullMarked;
