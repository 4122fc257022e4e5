package io.skep.common.container;

import java.util.List;

/**
 * A container mount as passed to the OCI runtime.
 *
 * @param type the file system type, or bind
 * @param options as in mount(8)
 */
public record OciMount(String destination, String type, String source, List<String> options) {
    public OciMount {
        options = List.copyOf(options);
    }
}
