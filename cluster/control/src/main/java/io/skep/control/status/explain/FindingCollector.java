package io.skep.control.status.explain;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.RejectionGroup;
import io.skep.apitypes.status.Explanation;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** Collects findings and merges identical ones across tasks or nodes. */
final class FindingCollector {
    private static final int NAMES_MAX = 8;
    private static final int PLACES_MAX = 20;

    /** The keys have no subjects. */
    private final Map<Explanation.Entry, List<String>> subjects = new LinkedHashMap<>();

    void add(String subject, Finding finding) {
        subjects.computeIfAbsent(Explanation.Entry.of(finding), _ -> new ArrayList<>())
                .add(subject);
    }

    List<Explanation.Entry> list() {
        List<Explanation.Entry> entries = new ArrayList<>();
        subjects.forEach((entry, names) -> entries.add(entry.withSubjects(first(names), more(names))));
        return entries;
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
