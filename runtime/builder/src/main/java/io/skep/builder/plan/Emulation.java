package io.skep.builder.plan;

import io.skep.image.oci.OciPlatform;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Detects which platforms this host can run, natively or through an emulator registered with binfmt_misc. */
public final class Emulation {
    private static final Path HANDLERS = Path.of("/proc/sys/fs/binfmt_misc");

    /** Matches the ELF magic of a binfmt_misc handler, and captures the two bytes of e_machine. */
    private static final Pattern MAGIC = Pattern.compile("(?m)^magic 7f454c46[0-9a-f]{28}([0-9a-f]{4})");

    /** The ELF e_machine value of each architecture, in that architecture's byte order. */
    private static final Map<String, String> MACHINES = Map.of(
            "386", "0300",
            "arm", "2800",
            "amd64", "3e00",
            "arm64", "b700",
            "loong64", "0201",
            "mips64le", "0800",
            "ppc64le", "1500",
            "riscv64", "f300",
            "s390x", "0016");

    private Emulation() {}

    /** Returns whether this host runs a platform's binaries without emulation. */
    public static boolean isNative(OciPlatform platform) {
        return OciPlatform.host().distance(platform, true) != OciPlatform.UNUSABLE;
    }

    /**
     * Checks that this host can run all RUN steps of a plan.
     *
     * @param elsewhere advice on building on other nodes, for the error message
     * @throws BuildException if a step's platform is neither native nor emulated
     */
    public static void requireRunnable(BuildPlan plan, String elsewhere) {
        plan.runPlatforms().forEach((platform, lines) -> {
            if (!isNative(platform) && !emulatedArchitectures(HANDLERS).contains(platform.architecture())) {
                throw new BuildException(
                        "RUN requires platform " + platform + ", which this node (" + OciPlatform.host()
                                + ") cannot run or emulate; " + elsewhere
                                + ", or install qemu-user-static and binfmt-support on this node",
                        lines);
            }
        });
    }

    /** Returns the platforms that this host can run: native ones first, emulated ones last. */
    public static List<OciPlatform> platforms() {
        return Stream.concat(
                        OciPlatform.host().compatiblePlatforms().stream(),
                        emulatedArchitectures(HANDLERS).stream().map(each -> new OciPlatform("linux", each, "")))
                .toList();
    }

    /** Returns the architectures that have a handler. */
    static List<String> emulatedArchitectures(Path handlers) {
        Set<String> machines = new HashSet<>();
        try (DirectoryStream<Path> all = Files.newDirectoryStream(handlers, each -> !each.endsWith("register"))) {
            for (Path handler : all) {
                String text = Files.readString(handler);
                Matcher magic = MAGIC.matcher(text);
                if (text.startsWith("enabled") && magic.find()) {
                    machines.add(magic.group(1));
                }
            }
        } catch (IOException e) {
            // binfmt_misc is unsupported or not mounted.
        }
        return MACHINES.keySet().stream()
                .filter(each -> machines.contains(MACHINES.get(each)))
                .sorted()
                .toList();
    }
}
