package io.skep.compose.spec;

import io.skep.common.label.SkepLabel;
import io.skep.compose.file.ComposeNode;
import io.skep.compose.file.ComposeProject;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/** Converts the {@code triggers} of a project's jobs to the labels of scheduled jobs. */
final class JobTriggers {
    private final StackScope scope;

    /** What the services depend on. A manual job among it runs with the deployment, or they would never start. */
    private final Set<String> awaited = new HashSet<>();

    JobTriggers(StackScope scope) {
        this.scope = scope;
        Map<String, ComposeNode> all = scope.project().services();
        Deque<ComposeNode> open = all.values().stream()
                .filter(each -> !ComposeProject.isJob(each))
                .collect(Collectors.toCollection(ArrayDeque::new));
        while (!open.isEmpty()) {
            for (String key : open.remove().get("depends_on").members().keySet()) {
                ComposeNode needed = all.get(key);
                if (needed != null && awaited.add(key)) {
                    open.add(needed);
                }
            }
        }
    }

    /** Returns no labels for a service. */
    Map<String, String> labels(String key, ComposeNode job) {
        if (!ComposeProject.isJob(job)) {
            return Map.of();
        }
        ComposeNode manual = job.get("triggers").get("manual");
        List<ComposeNode> schedules = job.get("triggers").get("schedule").items();
        if (!schedules.isEmpty()) {
            if (manual.isPresent() && !manual.flag()) {
                scope.remark(manual, "has no effect: skep job run can start any job");
            }
            return labels(schedules);
        }
        if (!manual.flag()) {
            scope.diagnostics().error(job.get("triggers"), "a job needs a schedule, or manual: true");
        } else if (awaited.contains(key)) {
            scope.diagnostics()
                    .note(manual, "a service depends on this job, so it also runs when it is new or has changed");
            return Map.of();
        }
        return Map.of(SkepLabel.SCHEDULE.key(), "@manual");
    }

    private Map<String, String> labels(List<ComposeNode> schedules) {
        Map<String, String> labels = new LinkedHashMap<>();
        labels.put(
                SkepLabel.SCHEDULE.key(),
                schedules.stream()
                        .map(schedule -> schedule.get("cron"))
                        .filter(scope::require)
                        .map(ComposeNode::text)
                        .collect(Collectors.joining("; ")));
        labels.put(SkepLabel.SCHEDULE_TIME_ZONE.key(), common(schedules, "timezone", "UTC"));
        labels.put(SkepLabel.SCHEDULE_OVERLAP.key(), common(schedules, "concurrency", "forbid"));
        labels.put(SkepLabel.SCHEDULE_MISSED.key(), common(schedules, "missed_fires", "one"));
        labels.values().removeIf(String::isEmpty);
        return labels;
    }

    /** Returns the value that all schedules have for a key; empty for the default, which is also the label's. */
    private String common(List<ComposeNode> schedules, String key, String fallback) {
        List<String> values = schedules.stream()
                .map(schedule -> schedule.get(key).text())
                .map(text -> text.equals(fallback) ? "" : text)
                .toList();
        for (int i = 1; i < values.size(); i++) {
            if (!values.get(i).equals(values.getFirst())) {
                scope.diagnostics()
                        .error(
                                schedules.get(i).get(key),
                                "the schedules of a job must agree on this key; give them one value, or split the job");
            }
        }
        return values.getFirst();
    }
}
