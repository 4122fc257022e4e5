package io.skep.apitypes.backup;

import java.util.List;

/**
 * The keys of a backup.
 *
 * @param recipients 1 to 100 age public keys ({@code age1...}) to encrypt it to
 */
public record StateBackupRequest(List<String> recipients) {}
