package io.skep.engine.copy;

import io.skep.linux.LinuxException;
import io.skep.linux.OpenDirectory;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The names in a directory in ascending order, within a memory budget. A directory that exceeds it is read several
 * times, each time for the smallest names that remain.
 */
final class SortedNames {
    /** The budget of a whole walk; each directory gets half of what its ancestors have left. */
    static final long BUDGET_BYTES = 24 << 20;

    private static final long BUDGET_BYTES_MIN = 4 << 10;
    private static final int NAME_OVERHEAD_BYTES = 48;

    private final OpenDirectory directory;
    private final long availableBytes;
    private final Predicate<String> omits;
    private final List<String> batch = new ArrayList<>();
    private long batchBytes;
    private int position;
    private String last = "";

    /** The smallest name that was dropped from the batch, if any was. */
    private @Nullable String dropped = "";

    SortedNames(OpenDirectory directory, long availableBytes, Predicate<String> omits) {
        this.omits = omits;
        this.directory = directory;
        this.availableBytes = availableBytes;
    }

    /** Returns the budget for a subdirectory. */
    long remainingBytes() {
        return availableBytes - batchBytes;
    }

    /** Returns the next name, or null after the last. */
    @Nullable
    String next() throws LinuxException {
        while (position < batch.size() || dropped != null) {
            if (position == batch.size()) {
                readBatch();
                continue;
            }
            String name = batch.get(position++);
            // A directory that changes while it is read may list a name twice.
            if (!name.equals(last)) {
                last = name;
                return name;
            }
        }
        return null;
    }

    private void readBatch() throws LinuxException {
        batch.clear();
        batchBytes = 0;
        position = 0;
        dropped = null;
        try {
            directory.list(this::add);
        } catch (LinuxException e) {
            if (e.errno() != LinuxException.ENOENT) {
                throw e;
            }
        }
        batch.sort(null);
    }

    private void add(String name) {
        if (name.compareTo(last) <= 0 || (dropped != null && name.compareTo(dropped) >= 0) || omits.test(name)) {
            return;
        }
        batch.add(name);
        batchBytes += bytes(name);
        if (batchBytes > Math.max(BUDGET_BYTES_MIN, availableBytes / 2)) {
            batch.sort(null);
            for (int count = Math.max(1, batch.size() / 4); count > 0; count--) {
                dropped = batch.removeLast();
                batchBytes -= bytes(dropped);
            }
        }
    }

    private static int bytes(String name) {
        return NAME_OVERHEAD_BYTES + 2 * name.length();
    }
}
