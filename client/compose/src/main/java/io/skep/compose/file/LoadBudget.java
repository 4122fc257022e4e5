package io.skep.compose.file;

import io.skep.yaml.YamlException;
import io.skep.yaml.YamlPosition;

/** Bounds the work for one project, which aliases, variables, includes and {@code extends} can each multiply. */
final class LoadBudget {
    private static final int VALUES_MAX = 500_000;
    private static final int CHARACTERS_MAX = 32 << 20;
    private static final int FILES_MAX = 1000;

    private int values;
    private long characters;
    private int files;

    /** Counts one value. */
    void spend(YamlPosition position, int length) throws YamlException {
        characters += length;
        if (++values > VALUES_MAX || characters > CHARACTERS_MAX) {
            throw position.error("with aliases, variables, port ranges, include and extends expanded, the project"
                    + " exceeds the limit of 500,000 values or 32 MiB; split it into several stacks");
        }
    }

    /** Counts a copy of a tree. */
    void spend(YamlPosition position, ComposeNode node) throws YamlException {
        spend(position, node.text().length());
        for (ComposeNode item : node.items()) {
            spend(position, item);
        }
        for (ComposeNode member : node.allMembers().values()) {
            spend(position, member);
        }
    }

    void spendFile(YamlPosition position, int length) throws YamlException {
        if (++files > FILES_MAX) {
            throw position.error("the project exceeds the limit of 1,000 Compose and variable files");
        }
        spend(position, length);
    }
}
