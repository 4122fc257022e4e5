package io.skep.engine.volume.shipped;

import io.skep.common.EngineException;
import io.skep.common.files.ShippedFiles;
import io.skep.common.label.SkepLabel;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The version of the shipped files that a mount requests.
 *
 * @param seed populates an empty volume, and overwrites its files whenever the overwrite counter increases
 */
public record ShippedVersion(String tree, @Nullable String seed, long overwrite) {
    /** Returns the version that a mount's volume labels name, or null. */
    public static @Nullable ShippedVersion of(Map<String, String> labels) {
        List<String> trees = ShippedFiles.trees(labels);
        if (trees.isEmpty()) {
            return null;
        }
        String overwrite = labels.getOrDefault(SkepLabel.FILES_OVERWRITE.key(), "0");
        if (!trees.stream().allMatch(ShippedFiles::isDigest) || !overwrite.matches("[0-9]{1,18}")) {
            throw EngineException.invalid("invalid volume label " + SkepLabel.FILES.key()
                    + ": expected the values that \"skep stack deploy\" sets; deploy the stack again");
        }
        return new ShippedVersion(trees.getLast(), labels.get(SkepLabel.FILES_SEED.key()), Long.parseLong(overwrite));
    }

    /** Returns whether labels are those of a volume that only caches a read-only tree. */
    public static boolean isCache(Map<String, String> labels) {
        return labels.containsKey(SkepLabel.FILES.key()) && "ephemeral".equals(labels.get(SkepLabel.VOLUME.key()));
    }

    /** Returns the seed, if there is one, and the tree. */
    List<String> trees() {
        return seed == null ? List.of(tree) : List.of(seed, tree);
    }
}
