package io.skep.apitypes.backup;

import java.util.List;

/**
 * What the next run would save on the nodes, apart from the images and the pinned volumes.
 *
 * @param items by node and app
 * @param warnings about the nodes that did not answer
 */
public record BackupInventory(List<Item> items, List<String> warnings) {
    /**
     * A volume, a host path, or the files of an app.
     *
     * @param app its name, as {@code NODE/NAME}
     * @param source what it is
     * @param bytes its disk space, if it is saved
     * @param saved whether a run would save it
     * @param missing whether its lack would fail the run
     */
    public record Item(String app, String source, long bytes, boolean saved, boolean missing) {}
}
