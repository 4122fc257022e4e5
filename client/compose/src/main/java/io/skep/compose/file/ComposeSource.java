package io.skep.compose.file;

import io.skep.yaml.YamlReader;

/** The content of a Compose file or a file of variables, with the name that messages use for it. */
public final class ComposeSource {
    public static final int BYTES_MAX = YamlReader.BYTES_MAX;

    private final String name;
    private final byte[] content;

    public ComposeSource(String name, byte[] content) {
        this.name = name;
        this.content = content;
    }

    String name() {
        return name;
    }

    byte[] content() {
        return content;
    }
}
