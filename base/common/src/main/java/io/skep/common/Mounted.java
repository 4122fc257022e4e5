package io.skep.common;

import java.util.List;

/**
 * A container mount as passed to the OCI runtime.
 *
 * @param type the file system type, or bind
 * @param options as in mount(8)
 */
public record Mounted(String destination, String type, String source, List<String> options) {
    public Mounted {
        options = List.copyOf(options);
    }
}
