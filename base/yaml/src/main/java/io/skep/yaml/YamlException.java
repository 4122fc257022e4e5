package io.skep.yaml;

import java.io.IOException;

/** An error in a YAML file. The message starts with the file and the line. */
public final class YamlException extends IOException {
    private static final long serialVersionUID = 1;

    YamlException(String message) {
        super(message);
    }
}
