package io.skep.common.image;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/**
 * A CPU architecture under its OCI name, with the aliases and compatibility rules that scheduling and image selection
 * share.
 *
 * @param name such as {@code amd64}
 * @param variant such as {@code v7}; empty for the baseline of amd64 and arm64, and for arm if unknown
 */
public record CpuArchitecture(String name, String variant) {
    private static final int ARM_LEVEL_MIN = 5;
    private static final int LEVEL_MAX = 9;

    /** Normalizes the architecture and variant of an OCI platform. {@code arm} defaults to {@code v7}. */
    public static CpuArchitecture ofImage(String architecture, String variant) {
        String name = architecture.toLowerCase(Locale.ROOT);
        String level = variant.toLowerCase(Locale.ROOT);
        return switch (name) {
            case "x86_64", "x86-64", "amd64" -> new CpuArchitecture("amd64", level.equals("v1") ? "" : level);
            case "i386", "i486", "i586", "i686", "386" -> new CpuArchitecture("386", "");
            case "aarch64", "arm64" ->
                new CpuArchitecture("arm64", level.equals("8") || level.equals("v8") ? "" : level);
            case "armhf" -> arm(7);
            case "armel" -> arm(6);
            case "arm" ->
                level.isEmpty() ? arm(7) : new CpuArchitecture("arm", level.startsWith("v") ? level : "v" + level);
            default -> new CpuArchitecture(name, level);
        };
    }

    /**
     * Normalizes the architecture of a node description or a service's placement. These have no variant field and may
     * use kernel names, as in {@code armv7l} or {@code arm/v7}. For a plain {@code arm}, the variant is unknown.
     */
    public static CpuArchitecture ofSwarm(String architecture) {
        String name = architecture.toLowerCase(Locale.ROOT);
        return switch (name) {
            case "x86" -> ofImage("386", "");
            case "arm64", "arm64/v8", "armv8l", "armv8b" -> ofImage("arm64", "");
            case "armhf" -> ofImage(name, "");
            // Debian's baseline, so that no node that can run such an image is excluded.
            case "armel" -> arm(ARM_LEVEL_MIN);
            default -> name.startsWith("arm") ? parseArm(name) : ofImage(name, "");
        };
    }

    private static CpuArchitecture parseArm(String name) {
        int at = name.indexOf('v');
        int level = at < 0 || at + 1 >= name.length() ? -1 : Character.digit(name.charAt(at + 1), 10);
        return level < 0 ? new CpuArchitecture("arm", "") : arm(level);
    }

    private static CpuArchitecture arm(int level) {
        return new CpuArchitecture("arm", "v" + level);
    }

    /** Returns whether this CPU may run an image of the same architecture. An unknown variant matches any. */
    public boolean mayRun(CpuArchitecture image) {
        return name.equals(image.name)
                && (variant.isEmpty()
                        || image.variant.isEmpty()
                        || variant.equals(image.variant)
                        || compatible(false).contains(image));
    }

    /**
     * Returns the architectures whose images run on this one, the best first.
     *
     * @param include32Bit whether to add the 32-bit architecture of the same family, such as 386 on amd64
     */
    public List<CpuArchitecture> compatible(boolean include32Bit) {
        List<CpuArchitecture> all = new ArrayList<>();
        switch (name) {
            case "amd64" -> {
                for (int level = level(1); level > 1; level--) {
                    all.add(new CpuArchitecture(name, "v" + level));
                }
                all.add(new CpuArchitecture(name, ""));
                if (include32Bit) {
                    all.add(new CpuArchitecture("386", ""));
                }
            }
            case "arm" -> addArm(all, level(7));
            default -> {
                all.add(this);
                if (!variant.isEmpty()) {
                    all.add(new CpuArchitecture(name, ""));
                }
                if (include32Bit && name.equals("arm64")) {
                    addArm(all, 8);
                }
            }
        }
        return all;
    }

    private static void addArm(List<CpuArchitecture> all, int newest) {
        for (int level = newest; level >= ARM_LEVEL_MIN; level--) {
            all.add(arm(level));
        }
    }

    private int level(int defaultLevel) {
        try {
            return variant.startsWith("v") ? Math.min(Integer.parseInt(variant.substring(1)), LEVEL_MAX) : defaultLevel;
        } catch (NumberFormatException e) {
            return defaultLevel;
        }
    }
}
