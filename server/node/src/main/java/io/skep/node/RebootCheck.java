package io.skep.node;

import io.skep.linux.KernelFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Objects;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Finds out whether installed updates wait for a reboot of this host. */
final class RebootCheck {
    /** The parts of a kernel release that change with updates. The rest is its flavor, such as {@code rpi-v8}. */
    private static final Pattern VERSION = Pattern.compile("^[0-9.-]+|(deb|fc|el|arch)[0-9][0-9.+_u-]*");

    private static final Pattern NUMBER = Pattern.compile("[0-9]{1,18}");

    private RebootCheck() {}

    /** Returns why a reboot is due, or an empty string. {@code running} is the release of the running kernel. */
    static String reason(Path root, String running) {
        Path modules = root.resolve("lib/modules");
        // A Raspberry Pi has the kernels of all models. A removed kernel may leave its directory behind.
        return Stream.of(Objects.requireNonNullElse(modules.toFile().list(), new String[0]))
                .filter(release -> flavor(release).equals(flavor(running))
                        && compare(release, running) > 0
                        && Files.isDirectory(modules.resolve(release).resolve("kernel")))
                .max(RebootCheck::compare)
                .map(release -> "Linux " + release + " is installed, but " + running + " is running"
                        + drbdWarning(root, release))
                .orElseGet(
                        () -> Files.exists(root.resolve("run/reboot-required")) ? "updated packages require it" : "");
    }

    /** Ubuntu's virtual kernels have DRBD in a package that no upgrade installs. */
    private static String drbdWarning(Path root, String release) {
        Path modules = root.resolve("lib/modules").resolve(release);
        boolean lost = KernelFile.read(root + "/proc/drbd").text().contains(" ds:")
                && Stream.of("modules.dep", "modules.builtin")
                        .noneMatch(list ->
                                KernelFile.read(modules + "/" + list).text().contains("/drbd.ko"));
        return lost
                ? "; the new kernel lacks DRBD, so first install its modules (Ubuntu: linux-modules-extra-" + release
                        + ")"
                : "";
    }

    private static String flavor(String release) {
        return VERSION.matcher(release).replaceAll("");
    }

    private static int compare(String one, String other) {
        return Arrays.compare(numbers(one), numbers(other));
    }

    private static long[] numbers(String release) {
        return VERSION.matcher(release)
                .results()
                .flatMap(part -> NUMBER.matcher(part.group()).results())
                .mapToLong(number -> Long.parseLong(number.group()))
                .toArray();
    }
}
