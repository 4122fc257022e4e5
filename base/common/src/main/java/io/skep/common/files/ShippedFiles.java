package io.skep.common.files;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.skep.common.Digests;
import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import java.util.HexFormat;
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
    /** The labels whose value is the digest of a tree. */
    public static final List<SkepLabel> TREE_LABELS =
            List.of(SkepLabel.FILES_SEED, SkepLabel.FILES, SkepLabel.FILES_UNTRACKED, SkepLabel.FILES_REMOVED);

    /** The mode of the paths to remove in the tree of {@link SkepLabel#FILES_REMOVED}; the rest are their parents. */
    public static final int REMOVED_MODE = 0;

    private static final Pattern DIGEST = Pattern.compile("sha256:[0-9a-f]{64}");

    private static final int NAME_LENGTH_MAX = 64;
    private static final int HASH_BYTES = 4;

    private ShippedFiles() {}

    /** Returns the end of the name of a project path's volume, which distinguishes equal file names. */
    public static String nameSuffix(String path) {
        return "-" + HexFormat.of().formatHex(Digests.sha256().digest(path.getBytes(UTF_8)), 0, HASH_BYTES);
    }

    /**
     * Returns the path in the Compose project that a volume stands for, or the empty string. The name tells it for a
     * plainly named entry of the project directory or its parent; other volumes have a label.
     */
    public static String projectPath(String volume, Map<String, String> labels) {
        String prefix = labels.getOrDefault(StackLabels.NAMESPACE, "") + "_";
        int end = volume.lastIndexOf('-');
        if (!volume.startsWith(prefix) || end < prefix.length()) {
            return "";
        }
        String fileName = volume.substring(prefix.length(), end);
        return Stream.of(labels.getOrDefault(SkepLabel.FILES_PATH.key(), fileName), "./" + fileName, "../" + fileName)
                .filter(path -> volume.endsWith(nameSuffix(path)))
                .findFirst()
                .orElse("");
    }

    /**
     * Returns the name of a path's volume or config. Existing volumes are found by this name, so its format must never
     * change. The hash distinguishes equal file names.
     */
    public static String objectName(String stack, String path) {
        String suffix = nameSuffix(path);
        String name = stack + "_" + path.substring(path.lastIndexOf('/') + 1).replaceAll("[^A-Za-z0-9_.-]", "-");
        return name.substring(0, Math.min(name.length(), NAME_LENGTH_MAX - suffix.length())) + suffix;
    }

    public static boolean isDigest(String text) {
        return DIGEST.matcher(text).matches();
    }

    /** Returns the trees that a mount's volume labels name, the seed first. */
    public static List<String> trees(Map<String, String> labels) {
        return labels.containsKey(SkepLabel.FILES.key())
                ? TREE_LABELS.stream()
                        .map(label -> labels.get(label.key()))
                        .filter(Objects::nonNull)
                        .toList()
                : List.of();
    }
}
