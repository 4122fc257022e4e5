package io.skep.daemon;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.Properties;

/**
 * The version of this Skep build.
 *
 * @param commit empty if unknown at build time
 */
record BuildVersion(String version, String commit) {
    static final BuildVersion CURRENT = read();

    String displayText() {
        return "Skep version " + version + (commit.isEmpty() ? "" : ", build " + commit);
    }

    private static BuildVersion read() {
        Properties properties = new Properties();
        try (InputStream file = BuildVersion.class.getResourceAsStream("version.properties")) {
            if (file == null) {
                throw new IllegalStateException("version.properties is missing from the build");
            }
            properties.load(file);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return new BuildVersion(properties.getProperty("version", ""), properties.getProperty("commit", ""));
    }
}
