package io.skep.cli;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.Objects;
import java.util.Properties;
import picocli.CommandLine.IVersionProvider;

/** The output of {@code skep --version}. */
final class ClientVersion implements IVersionProvider {
    @Override
    public String[] getVersion() {
        return new String[] {text()};
    }

    static String text() {
        Properties build = new Properties();
        try (InputStream file = ClientVersion.class.getResourceAsStream("version.properties")) {
            build.load(Objects.requireNonNull(file, "version.properties is missing from the build"));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        String commit = build.getProperty("commit", "");
        return "skep " + build.getProperty("version") + (commit.isEmpty() ? "" : ", build " + commit);
    }
}
