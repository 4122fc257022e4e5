package io.skep.control.deployment.update;

import io.skep.common.label.SkepLabel;
import io.skep.control.data.mount.MountData;
import io.skep.control.model.DeploymentPolicies;
import io.skep.control.model.StackUpdates;
import io.skep.control.service.dependency.Dependency;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.PortConfig;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.StackUpdate;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;

/**
 * The order in which a deployment changes the services of a running stack. A migration, which is a job that deployed
 * services wait for, goes first with its own dependencies. All other services keep their spec until it has completed. A
 * new stack has no migration: nothing runs yet, and the start order holds back the dependent tasks.
 */
final class UpdateOrder {
    private final StackUpdate update;
    private final StackHealth health;
    private final StartProgress start;
    private final Map<String, Service> deployed = new TreeMap<>();
    /** The stack's specs once all changes are made. */
    private final Map<String, ServiceSpec> wanted = new TreeMap<>();

    private final Set<String> changed;
    private final Set<String> existed = new HashSet<>();
    private final Set<String> pending;
    private final Set<String> migrations = new TreeSet<>();
    /** The migrations and their dependencies. */
    private final Set<String> early;

    UpdateOrder(ClusterState state, StackUpdate update, StackHealth health) {
        this.update = update;
        this.health = health;
        this.start = new StartProgress(state, health);
        for (Service service : StackUpdates.services(state, update.getStack())) {
            deployed.put(DisplayFormat.serviceName(service), service);
            wanted.put(DisplayFormat.serviceName(service), service.getSpec());
        }
        update.getRequest().getRemoveServicesList().forEach(wanted::remove);
        update.getRequest()
                .getServicesList()
                .forEach(spec -> wanted.put(spec.getAnnotations().getName(), spec));
        update.getPreviousList().forEach(service -> existed.add(DisplayFormat.serviceName(service)));
        changed = Set.copyOf(update.getServicesList());
        pending = new HashSet<>(changed);
        update.getAppliedList().forEach(pending::remove);
        wanted.forEach((name, spec) -> Dependency.validIn(spec).stream()
                .filter(dependency -> isMigration(dependency, name))
                .forEach(dependency -> migrations.add(dependency.service())));
        early = dependencies(migrations);
        early.addAll(migrations);
    }

    private boolean isMigration(Dependency dependency, String dependent) {
        String name = dependency.service();
        ServiceSpec job = wanted.get(name);
        if (job == null
                || !dependency.required()
                || dependency.condition() != Dependency.Condition.SERVICE_COMPLETED_SUCCESSFULLY
                || !label(job, SkepLabel.SCHEDULE).isBlank()) {
            return false;
        }
        return changed.contains(name)
                ? existed.contains(name) || existed.contains(dependent)
                : pending.contains(dependent) && existed.contains(dependent) && !isHealthy(name);
    }

    /** Returns the services that can be created, updated or removed now. */
    List<String> due() {
        Predicate<String> delays = name -> isAwaited(name) && (pending.contains(name) || !isHealthy(name));
        boolean migrated = early.stream().noneMatch(delays);
        return update.getServicesList().stream()
                .filter(pending::contains)
                .filter(name -> {
                    if (!wanted.containsKey(name)) {
                        return migrated || isInTheWay(name);
                    }
                    // A database's old task would satisfy a job's condition.
                    boolean waits = early.contains(name)
                            || (isJob(wanted.get(name)) && !update.getRequest().getPlain());
                    return (migrated || early.contains(name))
                            && !(waits && dependencies(List.of(name)).stream().anyMatch(delays));
                })
                .toList();
    }

    /** Returns the services that the remaining changes wait for. */
    List<String> awaited() {
        return early.stream()
                .filter(name -> isAwaited(name) && !pending.contains(name))
                .toList();
    }

    private boolean isAwaited(String name) {
        return migrations.contains(name) || (changed.contains(name) && existed.contains(name));
    }

    private boolean isHealthy(String name) {
        Service service = deployed.get(name);
        return service != null
                && (DeploymentPolicies.of(update).getProceedsWhenReady()
                        ? start.isReady(service)
                        : health.problem(List.of(service)) == null);
    }

    /** Returns the stack's services that the named ones require, directly or not. */
    Set<String> dependencies(Collection<String> names) {
        Set<String> found = new TreeSet<>();
        Deque<String> left = new ArrayDeque<>(names);
        while (!left.isEmpty()) {
            for (Dependency dependency :
                    Dependency.validIn(wanted.getOrDefault(left.remove(), ServiceSpec.getDefaultInstance()))) {
                String name = dependency.service();
                if (dependency.required() && wanted.containsKey(name) && found.add(name)) {
                    left.add(name);
                }
            }
        }
        return found;
    }

    /** A pruned service runs until the migrations have completed, unless one of their dependencies replaces it. */
    private boolean isInTheWay(String pruned) {
        Service service = deployed.get(pruned);
        return service == null
                || early.stream()
                        .filter(changed::contains)
                        .map(name -> Objects.requireNonNull(wanted.get(name)))
                        .anyMatch(spec -> !isJob(spec)
                                && !Collections.disjoint(
                                        exclusiveResources(service.getSpec()), exclusiveResources(spec)));
    }

    private static Set<String> exclusiveResources(ServiceSpec spec) {
        List<String> resources = new ArrayList<>();
        for (PortConfig port : spec.getEndpoint().getPortsList()) {
            resources.add(port.getPublishedPort() > 0 ? "port " + port.getPublishedPort() : "");
        }
        for (String port : label(spec, SkepLabel.PORTS).split(",", -1)) {
            resources.add(port.replaceFirst(".*:([0-9]+):.*", "port $1"));
        }
        Collections.addAll(resources, label(spec, SkepLabel.ADDRESSES).split(",", -1));
        Collections.addAll(resources, label(spec, SkepLabel.PROXY_HOST).split("[,\\s]+", -1));
        for (MountData data : MountData.declared(spec.getTask())) {
            resources.add(data.mount().getReadonly() ? "" : data.name());
        }
        resources.removeIf(String::isEmpty);
        return Set.copyOf(resources);
    }

    private static boolean isJob(ServiceSpec spec) {
        return spec.hasReplicatedJob() || spec.hasGlobalJob();
    }

    private static String label(ServiceSpec spec, SkepLabel label) {
        return spec.getAnnotations().getLabelsOrDefault(label.key(), "");
    }
}
