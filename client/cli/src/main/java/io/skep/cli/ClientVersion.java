package io.skep.cli;

import java.io.IOException;
import java.io.InputStream;
import java.util.Objects;
import java.util.Properties;
import picocli.CommandLine.IVersionProvider;

/** The output of {@code skep --version}. */
final class ClientVersion implements IVersionProvider {
    @Override
    public String[] getVersion() throws IOException {
        Properties build = new Properties();
        try (InputStream file = ClientVersion.class.getResourceAsStream("version.properties")) {
            build.load(Objects.requireNonNull(file, "version.properties is missing from the build"));
        }
        String commit = build.getProperty("commit", "");
        return new String[] {"skep " + build.getProperty("version") + (commit.isEmpty() ? "" : ", build " + commit)};
    }
}
