package io.skep.apitypes.backup;

/**
 * The backups to cancel.
 *
 * @param volume only the backup of this volume; by default, all
 */
public record BackupCancellation(String volume) {}
