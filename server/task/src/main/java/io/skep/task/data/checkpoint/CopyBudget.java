package io.skep.task.data.checkpoint;

import io.skep.common.text.ByteSizes;
import io.skep.engine.copy.TreeMirror;
import io.skep.engine.copy.TreeSize;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Decides which volumes of a live checkpoint are cheap to copy. The smallest go first, such as a database before a
 * media library.
 */
public final class CopyBudget {
    private static final long BYTES_MAX = 1L << 30;
    static final long FILES_MAX = 50_000;

    /** Names the volumes to leave out, each with the reason. */
    public static final class UncopiedException extends IOException {
        private static final long serialVersionUID = 1L;

        private final TreeMap<String, String> reasons;

        private UncopiedException(Map<String, String> reasons) {
            super("leaving out " + String.join(", ", reasons.keySet()));
            this.reasons = new TreeMap<>(reasons);
        }

        public Map<String, String> reasons() {
            return reasons;
        }
    }

    private record Cost(String name, TreeSize size, long freeBytes) {}

    private final List<Cost> costs = new ArrayList<>();
    private final Map<String, String> uncopied = new TreeMap<>();

    /** Measures a volume whose copy would go into a directory. */
    void measure(String name, Path data, Path directory) throws IOException {
        TreeSize size = TreeSize.upTo(new TreeMap<>(Map.of("data", data)), FILES_MAX);
        add(
                name,
                new TreeSize(TreeMirror.cost(size, List.of(data), directory), size.files()),
                Files.getFileStore(directory).getUsableSpace());
    }

    void add(String name, TreeSize size, long freeBytes) {
        costs.add(new Cost(name, size, freeBytes));
    }

    void leaveOut(String name, String reason) {
        uncopied.put(name, reason);
    }

    /** Checks that all volumes can be copied. */
    void require() throws UncopiedException {
        costs.sort(Comparator.comparingLong(cost -> cost.size().bytes()));
        TreeSize used = new TreeSize(0, 0);
        for (Cost cost : costs) {
            TreeSize total = used.plus(cost.size());
            if (total.files() > FILES_MAX) {
                leaveOut(cost.name(), "the copy would have more than " + FILES_MAX + " files");
            } else if (total.bytes() > BYTES_MAX) {
                leaveOut(
                        cost.name(),
                        "with its " + ByteSizes.format(cost.size().bytes()) + ", the copy would exceed "
                                + ByteSizes.format(BYTES_MAX));
            } else if (total.bytes() > cost.freeBytes() / 2) {
                leaveOut(cost.name(), "the copy would take more than half of the free disk space");
            } else {
                used = total;
            }
        }
        if (!uncopied.isEmpty()) {
            throw new UncopiedException(uncopied);
        }
    }
}
