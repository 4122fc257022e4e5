package io.skep.compose.file;

import io.skep.yaml.YamlPosition;

/** A use of a variable that has no value, with or without a default. */
public record UnsetVariable(String name, YamlPosition position) {}
