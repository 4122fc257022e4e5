package io.skep.linux;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/** Finds the extensions of the CPU that common programs require. MongoDB 5 and later does not start without them. */
public final class CpuFlags {
    /** By the kernel's flag. ARMv8.2 has no flag of its own, but is the first version that requires dcpop. */
    private static final Map<String, String> NAMES = Map.of("avx", "AVX", "dcpop", "ARMv8.2");

    /** Empty where the kernel does not say. */
    public static final Optional<List<String>> OF_HOST = read(Path.of("/proc/cpuinfo"));

    private CpuFlags() {}

    static Optional<List<String>> read(Path cpuinfo) {
        try (Stream<String> lines = Files.lines(cpuinfo, StandardCharsets.ISO_8859_1)) {
            return lines.filter(line -> line.matches("(flags|Features)\\s*:.*"))
                    .findFirst()
                    .map(line -> Stream.of(line.split("\\s+", -1))
                            .flatMap(flag -> Stream.ofNullable(NAMES.get(flag)))
                            .toList());
        } catch (IOException _) {
            return Optional.empty();
        }
    }
}
