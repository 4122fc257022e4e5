package io.skep.common.files;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** Selects one page of a directory of any size, in the order of the names, with memory only for that page. */
public final class DirectoryPage<T> {
    public static final int LIMIT_MAX = 10_000;

    private final String after;
    private final String match;
    private final int limit;
    /** Names that are not valid UTF-8 may look alike. They stay on one page, because the next starts after a name. */
    private final TreeMap<String, List<T>> entries = new TreeMap<>();

    private @Nullable String firstOmitted;
    private int size;
    private long total;

    /** @param match a text that names must contain, in any letter case */
    public DirectoryPage(String after, String match, int limit) {
        this.after = after;
        this.match = match.toLowerCase(Locale.ROOT);
        this.limit = limit;
    }

    /** Considers an entry, under the name that the client sees. */
    public void offer(String name, T entry) {
        if (!name.toLowerCase(Locale.ROOT).contains(match)) {
            return;
        }
        total++;
        if (name.compareTo(after) <= 0 || (firstOmitted != null && name.compareTo(firstOmitted) >= 0)) {
            return;
        }
        List<T> alike = entries.computeIfAbsent(name, _ -> new ArrayList<>(1));
        if (alike.size() < LIMIT_MAX) {
            alike.add(entry);
            size++;
        }
        if (size - entries.lastEntry().getValue().size() >= limit) {
            firstOmitted = entries.lastKey();
            size -= entries.pollLastEntry().getValue().size();
        }
    }

    public List<T> entries() {
        return entries.values().stream().flatMap(List::stream).toList();
    }

    /** Returns the number of matching names on all pages. */
    public long total() {
        return total;
    }

    /** Returns the name after which the next page starts, or the empty string on the last page. */
    public String next() {
        return firstOmitted == null ? "" : entries.lastKey();
    }
}
