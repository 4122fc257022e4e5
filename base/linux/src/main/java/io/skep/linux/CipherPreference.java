package io.skep.linux;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collection;
import java.util.List;
import java.util.stream.Stream;

/**
 * The order of TLS cipher suites for a CPU. Without AES instructions, as on a Raspberry Pi 4, ChaCha20 is several times
 * as fast as AES.
 */
public record CipherPreference(boolean prefersChaCha) {
    private static final List<String> CHACHA = List.of(
            "TLS_CHACHA20_POLY1305_SHA256",
            "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256",
            "TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256");

    public static CipherPreference ofHost() {
        return of(Path.of("/proc/cpuinfo"));
    }

    static CipherPreference of(Path cpuInfo) {
        try (Stream<String> lines = Files.lines(cpuInfo)) {
            return new CipherPreference(lines.filter(line -> line.startsWith("flags") || line.startsWith("Features"))
                    .limit(1)
                    .anyMatch(line -> !(line + " ").contains(" aes ")));
        } catch (IOException | UncheckedIOException _) {
            return new CipherPreference(false);
        }
    }

    /** Returns the default suites, preceded by the supported ones with ChaCha20 if those are faster. */
    public List<String> order(List<String> defaults, Collection<String> supported) {
        return prefersChaCha
                ? Stream.concat(CHACHA.stream().filter(supported::contains), defaults.stream())
                        .distinct()
                        .toList()
                : defaults;
    }
}
