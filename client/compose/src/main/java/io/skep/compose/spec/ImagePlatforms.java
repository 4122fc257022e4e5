package io.skep.compose.spec;

import java.util.Map;

/** The platforms in a service's placement. */
public final class ImagePlatforms {
    private ImagePlatforms() {}

    /** Converts {@code OS[/ARCHITECTURE[/VARIANT]]}. */
    public static Map<String, String> of(String platform) {
        String[] parts = platform.split("/", -1);
        return of(parts[0], parts.length > 1 ? parts[1] : "");
    }

    /** Like Docker, this leaves out {@code arm}, because 32-bit nodes report several names for it. */
    public static Map<String, String> of(String os, String architecture) {
        return architecture.isEmpty() || architecture.equalsIgnoreCase("arm")
                ? Map.of("OS", os)
                : Map.of("OS", os, "Architecture", architecture);
    }
}
