package io.skep.e2e.stack;

import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/** One fact that is not as under Docker Compose after a step. */
record ComposeDifference(String seat, String step, String fact, String expected, String actual) {
    static final String STATUS = "the exit status";
    static final String OUTPUT = "the output";

    static List<ComposeDifference> between(
            String seat, String step, Map<String, String> expected, Map<String, String> actual) {
        return Stream.concat(expected.keySet().stream(), actual.keySet().stream())
                .distinct()
                .sorted()
                .map(fact -> new ComposeDifference(
                        seat, step, fact, expected.getOrDefault(fact, ""), actual.getOrDefault(fact, "")))
                .filter(difference -> !difference.expected.equals(difference.actual))
                .toList();
    }

    /** Whether it would change the course of later steps. */
    boolean lasts() {
        return !fact.equals(STATUS)
                && !fact.equals(OUTPUT)
                && !fact.endsWith(" restarted")
                && !fact.equals(ShopState.FILE)
                && !fact.equals(ShopState.DIRECTORY);
    }

    @Override
    public String toString() {
        return "%s: Compose \"%s\", Skep \"%s\""
                .formatted(fact, expected, actual)
                .replace("\n", "\\n");
    }
}
