package io.skep.provision.adopt;

import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.Objects;

/** The shell scripts in this package's resources. */
final class AdoptionScripts {
    private AdoptionScripts() {}

    static String load(String name) throws IOException {
        try (InputStream in = Objects.requireNonNull(AdoptionScripts.class.getResourceAsStream(name + ".sh"), name)) {
            return new String(in.readAllBytes(), StandardCharsets.UTF_8);
        }
    }
}
