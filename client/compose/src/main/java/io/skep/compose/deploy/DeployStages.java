package io.skep.compose.deploy;

import io.skep.common.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.compose.deploy.StackChange.Action;
import io.skep.compose.deploy.StackPlan.ServiceStep;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/**
 * The order in which a deployment submits its services. A migration, which is a job that deployed services wait for,
 * goes first with its own dependencies. All other services keep their spec until it has completed.
 *
 * @param early the stages that must have come up before the next one is submitted
 * @param last the services that nothing waits for
 * @param migrations the names of the jobs that the later stages wait for
 */
record DeployStages(List<List<ServiceStep>> early, List<ServiceStep> last, Set<String> migrations) {
    private static final String COMPLETED = "service_completed_successfully";
    private static final String SHARED_NETWORK = "service:";

    /**
     * Divides the services of a plan.
     *
     * @param services dependencies before the services that need them
     * @param hasCompleted whether a deployed job has completed, by name
     */
    static DeployStages of(List<ServiceStep> services, Predicate<String> hasCompleted) {
        Set<String> migrations = migrations(services, hasCompleted);
        Set<String> needed = new HashSet<>(migrations);
        for (ServiceStep step : services.reversed()) {
            if (needed.contains(step.name())) {
                needed.addAll(dependencies(step.spec()).keySet());
            }
        }
        Map<String, Integer> stageOfDependents = new HashMap<>();
        Map<Integer, List<ServiceStep>> early = new TreeMap<>();
        List<ServiceStep> last = new ArrayList<>();
        for (ServiceStep step : services) {
            if (!needed.contains(step.name())) {
                last.add(step);
                continue;
            }
            int stage = dependencies(step.spec()).keySet().stream()
                    .mapToInt(name -> stageOfDependents.getOrDefault(name, 0))
                    .max()
                    .orElse(0);
            early.computeIfAbsent(stage, _ -> new ArrayList<>()).add(step);
            // Wait for updated dependencies too, or a database's old task would satisfy the job's condition.
            boolean awaited = migrations.contains(step.name()) || step.change().action() == Action.UPDATE;
            stageOfDependents.put(step.name(), awaited ? stage + 1 : stage);
        }
        return new DeployStages(
                early.values().stream().map(DeployStages::companionsFirst).toList(), companionsFirst(last), migrations);
    }

    /**
     * Finds the migration jobs. A new stack has none: no running service needs protection, and the managers hold back
     * dependent tasks.
     */
    private static Set<String> migrations(List<ServiceStep> services, Predicate<String> hasCompleted) {
        Map<String, ServiceStep> byName = services.stream().collect(Collectors.toMap(ServiceStep::name, step -> step));
        Set<String> migrations = new HashSet<>();
        for (ServiceStep dependent : services) {
            dependencies(dependent.spec()).forEach((name, condition) -> {
                ServiceStep job = byName.get(name);
                if (job == null
                        || !condition.equalsIgnoreCase(COMPLETED)
                        || !new JsonView(job.spec())
                                .text("Labels", SkepLabel.SCHEDULE.key())
                                .isBlank()) {
                    return;
                }
                boolean awaited = switch (job.change().action()) {
                    case UPDATE -> true;
                    case CREATE -> dependent.change().action() != Action.CREATE;
                    case UNCHANGED, REMOVE -> dependent.change().action() == Action.UPDATE && !hasCompleted.test(name);
                };
                if (awaited) {
                    migrations.add(name);
                }
            });
        }
        return migrations;
    }

    /** Returns the conditions of a spec's required dependencies, by service name. */
    static Map<String, String> dependencies(Map<String, ?> spec) {
        Map<String, String> conditions = new LinkedHashMap<>();
        for (String entry :
                new JsonView(spec).text("Labels", SkepLabel.DEPENDS_ON.key()).split(",", -1)) {
            if (!entry.isBlank() && !entry.strip().endsWith("?")) {
                String[] parts = entry.split(":", 2);
                conditions.put(parts[0].strip(), parts.length == 1 ? "" : parts[1].strip());
            }
        }
        return conditions;
    }

    /**
     * Orders services before the one whose network namespace they join, so that the scheduler knows their constraints
     * when it places that service.
     */
    private static List<ServiceStep> companionsFirst(List<ServiceStep> stage) {
        Map<String, List<ServiceStep>> byMode = stage.stream()
                .collect(Collectors.groupingBy(
                        step -> new JsonView(step.spec()).text("Labels", SkepLabel.NETWORK_MODE.key())));
        Map<String, ServiceStep> ordered = new LinkedHashMap<>();
        for (ServiceStep step : stage) {
            byMode.getOrDefault(SHARED_NETWORK + step.name(), List.of())
                    .forEach(companion -> ordered.putIfAbsent(companion.name(), companion));
            ordered.putIfAbsent(step.name(), step);
        }
        return List.copyOf(ordered.values());
    }
}
