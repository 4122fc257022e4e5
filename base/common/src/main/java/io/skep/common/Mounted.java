package io.skep.common;

import java.util.List;

/**
 * One mount of a container, as its runtime is told.
 *
 * @param type of the file system, or bind
 * @param options as mount(8) knows them
 */
public record Mounted(String destination, String type, String source, List<String> options) {
    public Mounted {
        options = List.copyOf(options);
    }
}
