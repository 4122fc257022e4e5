package io.skep.apitypes.volume;

import java.util.List;

/**
 * The result of an import.
 *
 * @param node the node that the volume is pinned to
 * @param replaced the volume with the former data; empty if there was none
 * @param staleCopies the nodes that keep a copy which no task uses
 */
public record ImportedVolume(String node, String replaced, List<String> staleCopies) {
    /**
     * Identifies imported data. The copy protocol ends with these parameters.
     *
     * @param node the ID of the node that has received the data; required
     * @param token the token of the import; required
     */
    public record Receipt(String node, String token) {}
}
