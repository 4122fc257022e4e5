package io.skep.apitypes.volume;

/**
 * The node and the target of an export.
 *
 * @param node the name or ID of the node that has the volume
 * @param path a directory of {@code node}; without it, the client receives the data
 * @param replace whether to set that directory aside if it has files
 */
public record VolumeExportQuery(String node, String path, boolean replace) {}
