package io.skep.apitypes.volume;

/**
 * A rename that has started.
 *
 * @param id identifies the rename
 * @param hasBackups whether the volume has backups, which keep the old name
 */
public record StartedRename(String id, boolean hasBackups) {
    /**
     * The rename to start.
     *
     * @param name the new name; required
     */
    public record Request(String name) {}
}
