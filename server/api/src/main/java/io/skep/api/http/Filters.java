package io.skep.api.http;

import com.google.protobuf.Timestamp;
import io.skep.apitypes.ApiException;
import io.skep.common.Times;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BiPredicate;
import java.util.regex.Pattern;
import java.util.regex.PatternSyntaxException;
import org.jspecify.annotations.Nullable;

/**
 * The {@code filters} parameter of a request: a set of values for each key. All keys must match. One value per key must
 * match, except for labels, where all must.
 */
public record Filters(Map<String, Set<String>> values) {
    /** More steps than any pattern needs to match a name, unless it backtracks excessively. */
    private static final int PATTERN_STEPS_MAX = 1_000_000;

    /**
     * Reads the {@code filters} parameter in its new ({@code {"k":{"v":true}}}) or old ({@code {"k":["v"]}}) form.
     *
     * @throws ApiException 400 when it is garbled or names a key that is not accepted
     */
    static Filters parse(String json, String... accepted) {
        Filters filters = parseAny(json);
        List<String> known = List.of(accepted);
        for (String key : filters.values.keySet()) {
            if (!known.contains(key)) {
                throw new ApiException(400, "invalid filter '" + key + "'");
            }
        }
        return filters;
    }

    /** Parses the parameter and accepts unknown keys. */
    public static Filters parseAny(String json) {
        Map<String, Set<String>> values = new LinkedHashMap<>();
        if (!json.isEmpty()) {
            Object tree;
            try {
                tree = JsonIn.parseTree(json.getBytes(StandardCharsets.UTF_8));
            } catch (ApiException e) {
                throw new ApiException(400, "invalid filter");
            }
            if (!(tree instanceof Map<?, ?> map)) {
                throw new ApiException(400, "invalid filter");
            }
            map.forEach((key, wanted) -> values.put(String.valueOf(key), valuesOf(wanted)));
        }
        return new Filters(values);
    }

    private static Set<String> valuesOf(@Nullable Object wanted) {
        Set<String> found = new LinkedHashSet<>();
        switch (wanted) {
            case Map<?, ?> flags -> flags.keySet().forEach(value -> found.add(String.valueOf(value)));
            case List<?> list -> {
                for (Object value : list) {
                    if (!(value instanceof String text)) {
                        throw new ApiException(400, "invalid filter");
                    }
                    found.add(text);
                }
            }
            case null, default -> throw new ApiException(400, "invalid filter");
        }
        return found;
    }

    public boolean has(String key) {
        return !get(key).isEmpty();
    }

    public Set<String> get(String key) {
        return values.getOrDefault(key, Collections.emptySet());
    }

    /** Returns whether the filter is unset, or one of its values is a prefix of {@code value}. */
    public boolean matchesPrefix(String key, String value) {
        Set<String> wanted = get(key);
        return wanted.isEmpty() || wanted.stream().anyMatch(value::startsWith);
    }

    /**
     * Returns whether the filter is unset, or one of its values equals {@code value} or matches part of it as a regex.
     */
    public boolean matchesPattern(String key, String value) {
        Set<String> wanted = get(key);
        return wanted.isEmpty()
                || wanted.contains(value)
                || wanted.stream().anyMatch(pattern -> containsPattern(value, pattern));
    }

    private static boolean containsPattern(String value, String pattern) {
        try {
            return Pattern.compile(pattern).matcher(new StepLimitedText(value)).find();
        } catch (PatternSyntaxException e) {
            return false;
        }
    }

    /** A string that fails after a bounded number of reads, to stop catastrophic regex backtracking. */
    private static final class StepLimitedText implements CharSequence {
        private final String text;
        private int steps;

        StepLimitedText(String text) {
            this.text = text;
        }

        @Override
        public int length() {
            return text.length();
        }

        @Override
        public char charAt(int index) {
            if (++steps > PATTERN_STEPS_MAX) {
                throw new ApiException(
                        400, "invalid filter: pattern is too expensive to match against \"" + text + "\"");
            }
            return text.charAt(index);
        }

        @Override
        public CharSequence subSequence(int start, int end) {
            return text.subSequence(start, end);
        }

        @Override
        public String toString() {
            return text;
        }
    }

    public boolean matchesExactly(String key, String value) {
        Set<String> wanted = get(key);
        return wanted.isEmpty() || wanted.contains(value);
    }

    /** Returns whether the labels match every filter value, each {@code name} or {@code name=value}. */
    public boolean matchesLabels(String key, Map<String, String> labels) {
        for (String wanted : get(key)) {
            int equals = wanted.indexOf('=');
            String name = equals < 0 ? wanted : wanted.substring(0, equals);
            String value = labels.get(name);
            if (value == null || (equals >= 0 && !value.equals(wanted.substring(equals + 1)))) {
                return false;
            }
        }
        return true;
    }

    /** Applies the "label" and "label!" filters of a prune. */
    public boolean matchesPruneLabels(Map<String, String> labels) {
        return matchesLabels("label", labels) && !(has("label!") && matchesLabels("label!", labels));
    }

    /** Returns a predicate that selects objects to prune by their labels and creation time. */
    public BiPredicate<Map<String, String>, Timestamp> prunePredicate() {
        Timestamp until = get("until").stream()
                .findFirst()
                .map(text -> Times.of(TimeParameters.parseTimeOrDuration("until", text, Instant.now())))
                .orElse(null);
        return (labels, created) ->
                matchesPruneLabels(labels) && (until == null || TimeParameters.compare(created, until) < 0);
    }

    /**
     * Returns the value of a boolean filter.
     *
     * @throws ApiException 400 if it is not a boolean
     */
    public boolean flag(String key) {
        boolean found = false;
        for (String value : get(key)) {
            switch (value) {
                case "1", "true" -> found = true;
                case "0", "false" -> {}
                default -> throw new ApiException(400, "invalid filter '" + key + "=[" + value + "]'");
            }
        }
        return found;
    }
}
