package io.skep.builder;

import io.skep.common.EngineException;
import io.skep.engine.Engine;
import io.skep.engine.workspace.BuildWorkspace.CacheRecord;
import java.time.Instant;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Selects build cache entries for listing and pruning.
 *
 * @param filters in BuildKit syntax, such as {@code type==regular,id~=ab}; an entry must meet all conditions of at
 *     least one filter
 * @param before upper bound on the creation time, or on the last use for a cache directory
 */
public record BuildCacheFilter(List<String> filters, Instant before) {
    private static final Pattern CONDITION = Pattern.compile("(id|type|description)(==|!=|~=)\"?(.*?)\"?");

    /**
     * Size limits of a prune; 0 means unset.
     *
     * @param reservedBytes the size below which the cache is never pruned, whatever the other limits are
     * @param usedBytesMax the maximum cache size
     * @param freeBytesMin the minimum free space on the cache's disk
     */
    public record Limits(long reservedBytes, long usedBytesMax, long freeBytesMin) {
        long keptBytes(long usedBytes, long freeBytes) {
            long kept = usedBytesMax;
            if (freeBytesMin > 0) {
                long fitting = usedBytes + freeBytes - freeBytesMin;
                kept = usedBytesMax > 0 ? Math.min(kept, fitting) : fitting;
            }
            return Math.max(kept, reservedBytes);
        }
    }

    /** Returns the matching entries, oldest first. */
    public List<CacheRecord> select(List<CacheRecord> all) {
        Predicate<CacheRecord> meant = filters.stream()
                .filter(each -> !each.isEmpty())
                .map(BuildCacheFilter::filter)
                .reduce(Predicate::or)
                .orElse(_ -> true);
        return all.stream()
                .filter(each -> each.created().isBefore(before))
                .filter(meant)
                .sorted(Comparator.comparing(CacheRecord::created))
                .toList();
    }

    /** Removes matching entries until the cache is within the limits, and returns the removed entries. */
    public List<CacheRecord> prune(Engine engine, Limits limits) {
        return prune(engine, limits, _ -> true);
    }

    /** Prunes only those of the selected entries that also meet a condition. */
    public List<CacheRecord> prune(Engine engine, Limits limits, Predicate<CacheRecord> condition) {
        List<CacheRecord> all = engine.buildCache();
        long usedBytes = all.stream().mapToLong(CacheRecord::sizeBytes).sum();
        long keptBytes = limits.keptBytes(
                usedBytes, engine.settings().dataRoot().toFile().getUsableSpace());
        Set<String> unwanted = new HashSet<>();
        for (CacheRecord each : select(all)) {
            if (condition.test(each) && (keptBytes == 0 || usedBytes > keptBytes)) {
                unwanted.add(each.id());
                usedBytes -= each.sizeBytes();
            }
        }
        return engine.pruneBuildCache(each -> unwanted.contains(each.id()));
    }

    private static Predicate<CacheRecord> filter(String text) {
        return Stream.of(text.split(",", -1)).map(BuildCacheFilter::condition).reduce(_ -> true, Predicate::and);
    }

    private static Predicate<CacheRecord> condition(String text) {
        Matcher parts = CONDITION.matcher(text);
        if (!parts.matches()) {
            throw EngineException.invalid(
                    "invalid build cache filter \"" + text + "\": expected until, id, type or description");
        }
        Function<CacheRecord, String> field = switch (parts.group(1)) {
            case "id" -> CacheRecord::id;
            case "type" -> CacheRecord::type;
            default -> CacheRecord::description;
        };
        String value = parts.group(3);
        return switch (parts.group(2)) {
            case "==" -> each -> field.apply(each).equals(value);
            case "!=" -> each -> !field.apply(each).equals(value);
            default -> each -> field.apply(each).contains(value);
        };
    }
}
