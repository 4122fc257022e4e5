package io.skep.control.explain;

import io.skep.control.explain.Explanation.Finding;
import io.skep.control.explain.Explanation.Hint;
import io.skep.control.explain.Explanation.RejectionGroup;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** Collects findings and merges identical ones across tasks or nodes. */
final class FindingCollector {
    private static final int NAMES_MAX = 8;
    private static final int PLACES_MAX = 20;

    /** A finding without its subjects. */
    record Diagnosis(String text, List<RejectionGroup> rejections, List<Hint> hints) {
        static Diagnosis of(String text, Hint... hints) {
            return new Diagnosis(text, List.of(), List.of(hints));
        }
    }

    private final Map<Diagnosis, List<String>> subjects = new LinkedHashMap<>();

    void add(String subject, Diagnosis diagnosis) {
        subjects.computeIfAbsent(diagnosis, key -> new ArrayList<>()).add(subject);
    }

    List<Finding> list() {
        List<Finding> findings = new ArrayList<>();
        subjects.forEach((diagnosis, names) -> findings.add(
                new Finding(first(names), more(names), diagnosis.text(), diagnosis.rejections(), diagnosis.hints())));
        return findings;
    }

    /**
     * Groups names by their rejection reasons, and returns the largest groups first, up to a limit. Empty names are
     * counted but not listed.
     */
    static List<RejectionGroup> groupByReasons(Map<List<String>, List<String>> namesByReasons) {
        return namesByReasons.entrySet().stream()
                .sorted((one, other) ->
                        Integer.compare(other.getValue().size(), one.getValue().size()))
                .limit(PLACES_MAX)
                .map(entry -> {
                    List<String> names = entry.getValue().stream()
                            .filter(name -> !name.isEmpty())
                            .sorted()
                            .toList();
                    int nameless = entry.getValue().size() - names.size();
                    return new RejectionGroup(first(names), more(names) + nameless, entry.getKey());
                })
                .toList();
    }

    private static List<String> first(List<String> names) {
        return names.size() <= NAMES_MAX ? names : names.subList(0, NAMES_MAX);
    }

    private static int more(List<String> names) {
        return Math.max(0, names.size() - NAMES_MAX);
    }
}
