package io.skep.apitypes.backup;

/**
 * The result of a successful check.
 *
 * @param part the part of the repository's data that was read
 * @param parts the number of parts
 * @param snapshot the snapshot of the cluster state that was opened
 */
public record BackupCheckReport(int part, int parts, String snapshot) {}
