package io.skep.builder.dockerfile;

import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Collects the distinct warnings of the enabled lint rules for one Dockerfile. Warnings after the first
 * {@value #COUNT_MAX} are dropped.
 */
public final class LintWarnings {
    private static final int COUNT_MAX = 1000;

    /** A violation of a lint rule. */
    public record Warning(LintRule rule, String detail, LineRange lines) {}

    private final Map<String, List<String>> options = new HashMap<>();
    private final Set<Warning> found = new LinkedHashSet<>();

    /** Parses settings of the form {@code skip=NAME,NAME;experimental=all;error=true}. */
    public LintWarnings(String settings) {
        for (String option : settings.toLowerCase(Locale.ROOT).split(";", -1)) {
            String[] parts = option.split("=", 2);
            if (parts.length == 2) {
                options.put(
                        parts[0].strip(),
                        Stream.of(parts[1].split(",", -1)).map(String::strip).toList());
            }
        }
    }

    /** Returns whether the rule is enabled and the warning limit has not been reached. */
    public boolean isEnabled(LintRule rule) {
        return found.size() < COUNT_MAX && (rule.isExperimental() ? names("experimental", rule) : !names("skip", rule));
    }

    private boolean names(String option, LintRule rule) {
        List<String> names = options.getOrDefault(option, List.of());
        return names.contains("all") || names.contains(rule.title().toLowerCase(Locale.ROOT));
    }

    /** Adds a warning. Those without a location, such as from a base image's ONBUILD triggers, are ignored. */
    public void add(LintRule rule, LineRange lines, String detail) {
        if (isEnabled(rule) && !lines.equals(LineRange.NONE)) {
            found.add(new Warning(rule, detail, lines));
        }
    }

    /** Returns the warnings, sorted by line. */
    public List<Warning> all() {
        return found.stream()
                .sorted(Comparator.comparingInt(each -> each.lines().first()))
                .toList();
    }

    /** Returns the names of the violated rules that fail the build; empty unless {@code error=true} is set. */
    public List<String> violations() {
        return options.getOrDefault("error", List.of()).contains("true")
                ? found.stream()
                        .map(each -> each.rule().title())
                        .distinct()
                        .sorted()
                        .toList()
                : List.of();
    }
}
