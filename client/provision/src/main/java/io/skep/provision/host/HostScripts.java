package io.skep.provision.host;

import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.Objects;

/** The shell and PowerShell scripts in this package's resources. */
final class HostScripts {
    private HostScripts() {}

    /** Concatenates {@code common.sh} and the named scripts. */
    static String load(String... names) throws IOException {
        StringBuilder text = new StringBuilder(read("common.sh"));
        for (String name : names) {
            text.append(read(name + ".sh"));
        }
        return text.toString();
    }

    /** Concatenates {@code common.ps1} and the named script. */
    static String loadPowerShell(String name) throws IOException {
        return read("common.ps1") + read(name + ".ps1");
    }

    private static String read(String name) throws IOException {
        try (InputStream in = Objects.requireNonNull(HostScripts.class.getResourceAsStream(name), name)) {
            return new String(in.readAllBytes(), StandardCharsets.UTF_8);
        }
    }
}
