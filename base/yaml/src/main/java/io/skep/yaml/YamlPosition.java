package io.skep.yaml;

/** A line of a YAML file, counted from 1. */
public record YamlPosition(String file, int line) {
    /** Returns an error at this line. */
    public YamlException error(String message) {
        return new YamlException(this, message);
    }

    @Override
    public String toString() {
        return file + ":" + line;
    }
}
