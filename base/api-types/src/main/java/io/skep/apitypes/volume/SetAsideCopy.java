package io.skep.apitypes.volume;

/**
 * A copy of a volume that is becoming old data. Both fields are empty if the node has no files of that volume.
 *
 * @param id identifies the rename
 * @param name the name of the old data
 */
public record SetAsideCopy(String id, String name) {
    /**
     * The copy to set aside.
     *
     * @param node the name or ID of its node; required
     * @param stack the stack that the old data belongs to
     */
    public record Request(String node, String stack) {}
}
