package io.skep.config;

import java.nio.file.Path;

/** The source of a configuration value. The cases are declared in order of increasing precedence. */
public sealed interface SettingSource {
    /** The built-in default. */
    record Default() implements SettingSource {
        @Override
        public String toString() {
            return "default";
        }
    }

    /** An environment variable. */
    record Environment(String variable) implements SettingSource {
        @Override
        public String toString() {
            return "environment " + variable;
        }
    }

    /** The configuration file; line and column count from 1. */
    record File(Path path, int line, int column) implements SettingSource {
        @Override
        public String toString() {
            return path + ":" + line + ":" + column;
        }
    }

    /** The command line. */
    record Flag(String name) implements SettingSource {
        @Override
        public String toString() {
            return "flag " + name;
        }
    }
}
