package io.skep.apitypes.volume;

/**
 * The node and the source of an import.
 *
 * @param node the name or ID of the node that gets the data; by default, the volume's node or else this manager
 * @param path a directory of {@code node}; without it, the client sends the data
 */
public record VolumeImportQuery(String node, String path) {}
