package io.skep.yaml;

import java.io.IOException;

/** An error in a YAML file. The message starts with the file and the line. */
public final class YamlException extends IOException {
    private static final long serialVersionUID = 1;

    private final transient YamlPosition position;
    private final String reason;

    YamlException(YamlPosition position, String reason) {
        super(position + ": " + reason);
        this.position = position;
        this.reason = reason;
    }

    public YamlPosition position() {
        return position;
    }

    /** Returns the message without the position. */
    public String reason() {
        return reason;
    }
}
