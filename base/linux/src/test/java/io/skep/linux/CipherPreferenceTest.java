package io.skep.linux;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class CipherPreferenceTest {
    private static final List<String> SUITES = List.of("TLS_AES_128_GCM_SHA256", "TLS_CHACHA20_POLY1305_SHA256");

    @ParameterizedTest
    @CsvSource(textBlock = """
            Features : fp asimd evtstrm crc32 cpuid,     true
            Features : fp asimd evtstrm aes pmull sha1,  false
            flags : fpu sse2 vaes,                       true
            flags : fpu sse2 aes,                        false
            isa : rv64imafdc,                            false
            """)
    void prefersChaChaWithoutAesInstructions(String line, boolean chaCha, @TempDir Path directory) throws IOException {
        Path file = Files.writeString(directory.resolve("cpuinfo"), "processor : 0\n" + line + "\n");

        assertThat(CipherPreference.of(file).order(SUITES, SUITES)).isEqualTo(chaCha ? SUITES.reversed() : SUITES);
    }
}
