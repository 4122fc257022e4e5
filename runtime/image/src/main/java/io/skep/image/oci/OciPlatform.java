package io.skep.image.oci;

import io.skep.common.image.CpuArchitecture;
import io.skep.linux.HostMachine;
import java.io.IOException;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * An OCI platform: the operating system and architecture that an image runs on.
 *
 * <p>Common aliases are normalized: {@code aarch64} is {@code arm64}, with the implied variant {@code v8}; {@code arm}
 * defaults to {@code v7} and {@code amd64} to {@code v1}.
 *
 * @param version the operating system version; empty for any
 */
public record OciPlatform(String os, String architecture, String variant, String version, List<String> features) {
    private static final Pattern COMPONENT = Pattern.compile("[A-Za-z0-9_.-]+");
    private static final Pattern WITH_VERSION = Pattern.compile("([A-Za-z0-9_.-]+)\\(([A-Za-z0-9_.-]*)\\)");
    private static final Set<String> SYSTEMS = Set.of(
            "linux",
            "windows",
            "darwin",
            "freebsd",
            "openbsd",
            "netbsd",
            "dragonfly",
            "solaris",
            "illumos",
            "plan9",
            "aix",
            "android",
            "js");
    private static final Set<String> ARCHITECTURES = Set.of(
            "386",
            "amd64",
            "arm",
            "arm64",
            "ppc64",
            "ppc64le",
            "mips",
            "mipsle",
            "mips64",
            "mips64le",
            "riscv64",
            "s390x",
            "loong64",
            "wasm");
    private static final int WINDOWS_BUILD_PARTS = 3;

    /** The distance to a platform whose images cannot run on this one. */
    public static final int UNUSABLE = Integer.MAX_VALUE;

    public OciPlatform {
        os = os.toLowerCase(Locale.ROOT);
        if (os.equals("macos")) {
            os = "darwin";
        }
        CpuArchitecture cpu = CpuArchitecture.ofImage(architecture, variant);
        architecture = cpu.name();
        variant = cpu.variant();
        features = List.copyOf(features);
    }

    public OciPlatform(String os, String architecture, String variant) {
        this(os, architecture, variant, "", List.of());
    }

    /** Returns the platform of this node. */
    public static OciPlatform host() {
        return new OciPlatform("linux", HostMachine.architecture(), "");
    }

    /**
     * Parses {@code os[(version)]/architecture/variant}, or an operating system or architecture alone.
     *
     * @throws IllegalArgumentException if it is invalid
     */
    public static OciPlatform parse(String text) {
        String[] parts = text.split("/", -1);
        String version = "";
        Matcher versioned = WITH_VERSION.matcher(parts[0]);
        if (versioned.matches()) {
            parts[0] = versioned.group(1);
            version = versioned.group(2);
        }
        for (String part : parts) {
            if (!COMPONENT.matcher(part).matches()) {
                throw new IllegalArgumentException("\"" + part + "\" is an invalid component of \"" + text
                        + "\": platform specifier component must match \"^[A-Za-z0-9_.-]+$\": invalid argument");
            }
        }
        return switch (parts.length) {
            case 1 -> parseSingle(parts[0].toLowerCase(Locale.ROOT), version, text);
            case 2 -> new OciPlatform(parts[0], parts[1], "", version, List.of());
            case 3 -> new OciPlatform(parts[0], parts[1], parts[2], version, List.of());
            default ->
                throw new IllegalArgumentException(
                        "\"" + text + "\": cannot parse platform specifier: invalid argument");
        };
    }

    private static OciPlatform parseSingle(String part, String version, String text) {
        OciPlatform host = host();
        OciPlatform asSystem = new OciPlatform(part, host.architecture, host.variant, version, List.of());
        if (SYSTEMS.contains(asSystem.os)) {
            return asSystem;
        }
        OciPlatform asArchitecture = new OciPlatform(host.os, part, "");
        if (ARCHITECTURES.contains(asArchitecture.architecture)) {
            return asArchitecture;
        }
        throw new IllegalArgumentException(
                "\"" + text + "\": unknown operating system or architecture: invalid argument");
    }

    static OciPlatform of(OciJson json) throws IOException {
        return new OciPlatform(
                json.string("os"),
                json.string("architecture"),
                json.string("variant"),
                json.string("os.version"),
                json.strings("os.features"));
    }

    /**
     * Ranks an image's platform for this one: 0 is the best match, {@link #UNUSABLE} is none.
     *
     * @param include32Bit whether the 32-bit architecture of the same family also matches, such as 386 on amd64
     */
    public int distance(OciPlatform image, boolean include32Bit) {
        if (!os.equals(image.os) || !versionMatches(image.version) || !featuresMatch(image.features)) {
            return UNUSABLE;
        }
        int rank = cpu().compatible(include32Bit).indexOf(image.cpu());
        return rank < 0 ? UNUSABLE : rank;
    }

    /** Returns the platforms whose images run on this one, itself first. */
    public List<OciPlatform> compatiblePlatforms() {
        return cpu().compatible(true).stream()
                .map(each -> new OciPlatform(os, each.name(), each.variant()))
                .toList();
    }

    private boolean versionMatches(String other) {
        if (version.isEmpty() || other.isEmpty()) {
            return true;
        }
        if (!os.equals("windows")) {
            return version.equals(other);
        }
        // Windows runs images of its own build, whatever their revision.
        return build(version).equals(build(other));
    }

    private static List<String> build(String version) {
        return List.of(version.split("\\.", -1)).stream()
                .limit(WINDOWS_BUILD_PARTS)
                .toList();
    }

    private boolean featuresMatch(List<String> needed) {
        return features.isEmpty() || features.containsAll(needed);
    }

    private CpuArchitecture cpu() {
        return new CpuArchitecture(architecture, variant);
    }

    /** Returns the form that {@link #parse} reads. */
    @Override
    public String toString() {
        return os + (version.isEmpty() ? "" : "(" + version + ")") + "/" + architecture
                + (variant.isEmpty() ? "" : "/" + variant);
    }
}
