package io.skep.engine.volume.shipped;

import io.skep.common.EngineException;
import io.skep.common.files.ShippedFiles;
import io.skep.common.label.SkepLabel;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The version of the shipped files that a mount requests.
 *
 * @param seed populates an empty volume, and overwrites its files whenever the overwrite counter increases
 */
public record ShippedVersion(String tree, @Nullable String seed, long overwrite, Edits edits) {
    /**
     * The changes to a writable volume beyond the version's tree. A missing tree is {@link AppliedVersion#NO_TREE}.
     *
     * @param revision orders the versions of a volume
     * @param untracked the tree of the files that git does not track, as far as they differ from the seed
     * @param removed the tree that lists the paths to remove
     */
    public record Edits(long revision, String untracked, String removed) {
        static final Edits NONE = new Edits(0, AppliedVersion.NO_TREE, AppliedVersion.NO_TREE);
    }

    ShippedVersion(String tree, @Nullable String seed, long overwrite) {
        this(tree, seed, overwrite, Edits.NONE);
    }

    /** Returns the version that a mount's volume labels name, or null. */
    public static @Nullable ShippedVersion of(Map<String, String> labels) {
        String tree = labels.get(SkepLabel.FILES.key());
        if (tree == null) {
            return null;
        }
        String overwrite = labels.getOrDefault(SkepLabel.FILES_OVERWRITE.key(), "0");
        String revision = labels.getOrDefault(SkepLabel.FILES_REVISION.key(), "0");
        if (!ShippedFiles.trees(labels).stream().allMatch(ShippedFiles::isDigest)
                || !Stream.of(overwrite, revision).allMatch(counter -> counter.matches("[0-9]{1,18}"))) {
            throw EngineException.invalid("invalid volume label " + SkepLabel.FILES.key()
                    + ": expected the values that \"skep stack deploy\" sets; deploy the stack again");
        }
        return new ShippedVersion(
                tree,
                labels.get(SkepLabel.FILES_SEED.key()),
                Long.parseLong(overwrite),
                new Edits(
                        Long.parseLong(revision),
                        labels.getOrDefault(SkepLabel.FILES_UNTRACKED.key(), AppliedVersion.NO_TREE),
                        labels.getOrDefault(SkepLabel.FILES_REMOVED.key(), AppliedVersion.NO_TREE)));
    }

    /** Returns whether labels are those of a volume that only caches a read-only tree. */
    public static boolean isCache(Map<String, String> labels) {
        return labels.containsKey(SkepLabel.FILES.key()) && "ephemeral".equals(labels.get(SkepLabel.VOLUME.key()));
    }

    /** Returns all trees, starting with the one that fills an empty volume. */
    List<String> trees() {
        return present(Objects.requireNonNullElse(seed, AppliedVersion.NO_TREE), tree, edits.untracked, edits.removed);
    }

    /** Returns the trees that each update installs, in order. */
    List<String> updatedTrees() {
        return present(edits.untracked, tree);
    }

    private static List<String> present(String... trees) {
        return Stream.of(trees)
                .filter(each -> !each.equals(AppliedVersion.NO_TREE))
                .toList();
    }
}
