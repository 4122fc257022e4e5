package io.skep.builder.dockerfile;

import java.util.ArrayList;
import java.util.List;

/**
 * Matches paths against .dockerignore patterns. The last matching pattern wins, and a pattern that matches a directory
 * also matches its contents.
 */
public final class PathPatterns {
    private record Rule(Glob glob, boolean exception) {}

    private final List<Rule> rules = new ArrayList<>();

    /**
     * Takes patterns.
     *
     * @throws IllegalArgumentException when one of them is none
     */
    public PathPatterns(List<String> patterns) {
        for (String pattern : patterns) {
            boolean exception = pattern.startsWith("!");
            rules.add(new Rule(Glob.ofPath(exception ? pattern.substring(1) : pattern), exception));
        }
    }

    /** Whether a path, relative and without a slash at its begin, is meant. */
    public boolean matchesPath(String path) {
        boolean matched = false;
        for (Rule rule : rules) {
            // What changes nothing need not be tried.
            if (rule.exception() == matched && matches(rule.glob(), path)) {
                matched = !rule.exception();
            }
        }
        return matched;
    }

    /** Whether there are exceptions, so that what is in a folder that is meant may still not be. */
    public boolean hasExceptions() {
        return rules.stream().anyMatch(Rule::exception);
    }

    private static boolean matches(Glob glob, String path) {
        int end = path.length();
        while (end > 0) {
            if (glob.matches(path.substring(0, end))) {
                return true;
            }
            end = path.lastIndexOf('/', end - 1);
        }
        return false;
    }
}
