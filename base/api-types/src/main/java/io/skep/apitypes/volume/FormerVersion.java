package io.skep.apitypes.volume;

/**
 * Where a node keeps what the restore of a path has replaced. All fields are empty if there was nothing.
 *
 * @param volume the volume that has it under the same path
 * @param hostPath its path on the node, if it is in no volume
 * @param inside its path in the restored volume, if it was not moved out
 * @param error why it was not moved out
 */
public record FormerVersion(String volume, String hostPath, String inside, String error) {
    public static final FormerVersion NONE = new FormerVersion("", "", "", "");
}
