package io.skep.engine.device;

import java.util.List;

/**
 * The devices that a node reports.
 *
 * @param names sorted: device nodes, links to them, directories that contain device nodes, and CDI names
 * @param unlisted prefixes of the names that are left out because there are too many
 * @param gpus the number of GPUs in the CDI specs
 */
public record DeviceInventory(List<String> names, List<String> unlisted, int gpus) {}
