package io.skep.provision.host;

import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.Objects;

/** The shell scripts in this package's resources. */
final class HostScripts {
    private HostScripts() {}

    /** Returns the scripts with these names as one, after the functions that they share. */
    static String load(String... names) throws IOException {
        StringBuilder text = new StringBuilder(read("common"));
        for (String name : names) {
            text.append(read(name));
        }
        return text.toString();
    }

    private static String read(String name) throws IOException {
        try (InputStream in = Objects.requireNonNull(HostScripts.class.getResourceAsStream(name + ".sh"), name)) {
            return new String(in.readAllBytes(), StandardCharsets.UTF_8);
        }
    }
}
