package io.skep.common.files;

import io.skep.common.label.SkepLabel;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * The volume labels by which a mount names its trees. They are part of the task spec, so a change replaces the tasks
 * and a rollback restores it.
 */
public final class ShippedFiles {

    private static final Pattern DIGEST = Pattern.compile("sha256:[0-9a-f]{64}");

    private ShippedFiles() {}

    public static boolean isDigest(String text) {
        return DIGEST.matcher(text).matches();
    }

    /** Returns the trees that a mount's volume labels name, the seed first. */
    public static List<String> trees(Map<String, String> labels) {
        return labels.containsKey(SkepLabel.FILES.key())
                ? Stream.of(labels.get(SkepLabel.FILES_SEED.key()), labels.get(SkepLabel.FILES.key()))
                        .filter(Objects::nonNull)
                        .toList()
                : List.of();
    }
}
