package io.skep.builder.buildkit.export;

import io.skep.image.oci.OciPlatform;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The {@code --annotation} values of an exporter, parsed from options of the form
 * {@code annotation-LEVEL[PLATFORM].KEY}.
 */
record ExportAnnotations(Map<String, String> options) {
    private static final Pattern NAME = Pattern.compile(
            "annotation(?:-(?<level>manifest|manifest-descriptor|index))?(?:\\[(?<platform>[^]]+)])?\\.(?<key>.+)");

    static boolean isAnnotationOption(String option) {
        return NAME.matcher(option).matches();
    }

    Map<String, String> forManifest(OciPlatform platform) {
        return of("manifest", platform::equals);
    }

    /** Returns the annotations for a manifest's descriptor in the index. */
    Map<String, String> forDescriptor(OciPlatform platform) {
        return of("manifest-descriptor", platform::equals);
    }

    Map<String, String> forIndex() {
        return of("index", _ -> true);
    }

    boolean requiresIndex() {
        return !forIndex().isEmpty() || !of("manifest-descriptor", _ -> true).isEmpty();
    }

    private Map<String, String> of(String level, Predicate<OciPlatform> meant) {
        Map<String, String> found = new HashMap<>();
        options.forEach((option, value) -> {
            Matcher name = NAME.matcher(option);
            if (name.matches() && level.equals(Objects.requireNonNullElse(name.group("level"), "manifest"))) {
                if (name.group("platform") == null) {
                    found.putIfAbsent(name.group("key"), value);
                } else if (meant.test(OciPlatform.parse(name.group("platform")))) {
                    found.put(name.group("key"), value);
                }
            }
        });
        return found;
    }
}
