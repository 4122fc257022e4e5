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
     * Parses the patterns.
     *
     * @throws IllegalArgumentException if one is invalid
     */
    public PathPatterns(List<String> patterns) {
        for (String pattern : patterns) {
            boolean exception = pattern.startsWith("!");
            rules.add(new Rule(Glob.ofPath(exception ? pattern.substring(1) : pattern), exception));
        }
    }

    /** Returns whether a relative path, without a leading slash, matches. */
    public boolean matchesPath(String path) {
        boolean matched = false;
        for (Rule rule : rules) {
            // Skip rules that cannot change the result.
            if (rule.exception() == matched && matches(rule.glob(), path)) {
                matched = !rule.exception();
            }
        }
        return matched;
    }

    /**
     * Returns whether there are exception patterns, in which case a matching directory may contain files that do not
     * match.
     */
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
