package io.skep.apitypes.backup;

/**
 * The backup whose content was accepted.
 *
 * @param snapshot the short ID of the snapshot
 */
public record BackupAcceptance(String snapshot) {
    /**
     * The backup to accept.
     *
     * @param volume the name of its volume
     */
    public record Request(String volume) {}
}
