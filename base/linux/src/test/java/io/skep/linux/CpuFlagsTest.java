package io.skep.linux;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class CpuFlagsTest {
    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "flags\t\t: fpu sse4_2 avx avx2 | [AVX]",
                "flags\t\t: fpu sse4_2 avx_vnni | []",
                "Features\t: fp asimd evtstrm crc32 cpuid | []",
                "Features\t: fp asimd atomics asimdhp lrcpc dcpop asimddp | [ARMv8.2]",
                "isa\t\t: rv64imafdc | unknown"
            })
    void findsTheExtensionsThatProgramsRequire(String line, String expected, @TempDir Path directory)
            throws IOException {
        Path cpuinfo = Files.writeString(directory.resolve("cpuinfo"), "processor\t: 0\n" + line + "\n");

        assertThat(CpuFlags.read(cpuinfo).map(Object::toString).orElse("unknown"))
                .isEqualTo(expected);
    }
}
