package io.skep.control.data.ledger;

import io.skep.common.image.ReferenceGrammar;
import io.skep.common.label.StackLabels;
import io.skep.control.data.DataRecords;
import io.skep.control.data.volume.DataMount;
import io.skep.control.data.volume.RecordedMounts;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.ContainerSpec;
import io.skep.wire.DataRecord;
import io.skep.wire.DataUse;
import io.skep.wire.Service;
import io.skep.wire.VolumeRecord;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Compares the services that a stack is about to get with the data that its mounts have used. Whether a place really
 * has files, only its node can tell. Reads all data records.
 */
public final class DataChanges {
    private final ClusterState state;
    private final String stack;
    private final List<Service> services;
    private final boolean wholeStack;
    private final Map<String, List<Use>> usesByService = new TreeMap<>();
    private final Map<String, List<Use>> usesBySource = new HashMap<>();
    private final Set<String> nextNames = new HashSet<>();
    private final Set<String> nextSources = new HashSet<>();

    private record Use(String source, DataUse use) {
        DataPlace place() {
            return DataPlace.of(source, use.getSubpath());
        }

        boolean isCurrent() {
            return use.getState() == DataUse.State.CURRENT && !use.getMissing();
        }
    }

    private DataChanges(ClusterState state, List<Service> services, boolean wholeStack) {
        this.state = state;
        this.stack = stackOf(services.getFirst());
        this.services = services;
        this.wholeStack = wholeStack;
        for (DataRecord data : RecordedMounts.records(state)) {
            for (DataUse each : data.getUsesList()) {
                Use use = new Use(data.getSource(), each);
                usesBySource
                        .computeIfAbsent(use.source(), _ -> new ArrayList<>())
                        .add(use);
                usesByService
                        .computeIfAbsent(each.getService(), _ -> new ArrayList<>())
                        .add(use);
            }
        }
        for (Service service : services) {
            nextNames.add(DisplayFormat.serviceName(service));
            DataMount.of(service, 1).forEach(mount -> nextSources.add(mount.source()));
        }
    }

    /** Returns the changes of one service's creation or update. */
    public static List<DataChange> ofService(ClusterState before, Service service) {
        Service current = before.services().get(service.getId());
        boolean unchanged = current != null && current.getSpec().equals(service.getSpec());
        return unchanged || stackOf(service).isEmpty()
                ? List.of()
                : new DataChanges(before, List.of(service), false).withinStack();
    }

    /**
     * Returns the changes of a deployment.
     *
     * @param visible the caller's view, in which an earlier name of the stack is sought
     * @param services all that the stack's files have
     */
    public static List<DataChange> ofStack(ClusterState before, ClusterState visible, List<Service> services) {
        Set<String> stacks = services.stream().map(DataChanges::stackOf).collect(Collectors.toSet());
        if (stacks.size() != 1 || stacks.contains("")) {
            return List.of();
        }
        DataChanges changes = new DataChanges(before, services, true);
        return changes.isNewStack() ? new DataChanges(visible, services, true).ofRenamedStack() : changes.withinStack();
    }

    private boolean isNewStack() {
        return services.stream().allMatch(service -> deployed(DisplayFormat.serviceName(service)) == null)
                && usesByService.values().stream()
                        .flatMap(List::stream)
                        .noneMatch(use -> use.use().getStack().equals(stack));
    }

    private List<DataChange> withinStack() {
        List<Use> ofOthers = usesByService.values().stream()
                .flatMap(List::stream)
                .filter(use -> use.isCurrent()
                        && use.use().getStack().equals(stack)
                        && !nextNames.contains(use.use().getService()))
                .toList();
        List<DataChange> changes = new ArrayList<>();
        for (Service service : services) {
            String name = DisplayFormat.serviceName(service);
            List<Use> own = usesOf(stack, name);
            own.stream().filter(Use::isCurrent).forEach(use -> addOwn(service, use, changes));
            if (own.isEmpty() && deployed(name) == null) {
                ofOthers.stream()
                        .filter(use -> mayBeRenamed(use, service))
                        .forEach(use -> add(service, use.use().getTarget(), use, use.place(), changes));
            }
        }
        return changes.stream().distinct().toList();
    }

    private void addOwn(Service service, Use use, List<DataChange> changes) {
        String target = use.use().getTarget();
        long slot = use.use().getSlot();
        Service deployed = deployed(use.use().getService());
        // Otherwise an earlier deployment has taken the path away, and said so.
        boolean changesNow = deployed == null
                || !Objects.equals(DataPlace.at(deployed, slot, target), DataPlace.at(service, slot, target));
        boolean isMounted = DataPlace.mountAround(service, target) != null;
        boolean hasNewTarget = DataMount.of(service, slot).stream()
                .anyMatch(mount -> mount.source().equals(use.source()));
        if (changesNow && (isMounted || (deployed != null && !hasNewTarget && !nextSources.contains(use.source())))) {
            add(service, target, use, use.place(), changes);
        }
        // A new mount inside the old one hides the files there.
        for (DataMount inner : DataMount.of(service, slot)) {
            if (inner.target().startsWith(target + "/") && deployed != null) {
                DataPlace hidden = DataPlace.at(deployed, slot, inner.target());
                if (hidden != null
                        && use.place().equals(DataPlace.at(deployed, slot, target))
                        && Objects.equals(
                                DataPlace.mountAround(deployed, inner.target()),
                                DataPlace.mountAround(deployed, target))) {
                    add(service, inner.target(), use, hidden, changes);
                }
            }
        }
    }

    /** Only a whole stack shows that a service which still exists is no longer in the files. */
    private boolean mayBeRenamed(Use use, Service service) {
        Service deployed = deployed(use.use().getService());
        return (deployed == null || (wholeStack && hasSameImage(deployed, service)))
                && !nextSources.contains(use.source())
                && DataMount.of(service, use.use().getSlot()).stream()
                        .anyMatch(mount -> mount.target().equals(use.use().getTarget())
                                && !usesBySource.containsKey(mount.source()));
    }

    /** Of several stacks that match, the last one counts. Several that still run are instances of one template. */
    private List<DataChange> ofRenamedStack() {
        Map<String, List<Use>> byStack = usesByService.values().stream()
                .flatMap(List::stream)
                .filter(use -> use.isCurrent() && !use.place().isHostPath())
                .collect(Collectors.groupingBy(use -> use.use().getStack(), TreeMap::new, Collectors.toList()));
        List<List<DataChange>> matches = byStack.values().stream()
                .map(this::asRenamed)
                .filter(changes -> !changes.isEmpty())
                .toList();
        List<List<DataChange>> removed = matches.stream()
                .filter(changes -> deployed(changes.getFirst().earlier().getService()) == null)
                .toList();
        return (matches.size() == 1 ? matches : removed)
                .stream()
                        .max(Comparator.comparingLong(changes ->
                                changes.getFirst().earlier().getSince().getSeconds()))
                        .orElse(List.of());
    }

    /** Returns the mounts of another stack that differ only in the stack's name, if its services are this stack's. */
    private List<DataChange> asRenamed(List<Use> uses) {
        if (!isSameProject(uses.getFirst().use().getStack())) {
            return List.of();
        }
        List<DataChange> changes = new ArrayList<>();
        for (Use use : uses) {
            String other = use.use().getStack();
            String name = renamed(use.use().getService(), other);
            Service deployed = deployed(use.use().getService());
            Service service = !nextNames.contains(name)
                    ? null
                    : services.stream()
                            .filter(each -> DisplayFormat.serviceName(each).equals(name))
                            .findFirst()
                            .orElse(null);
            if (deployed != null && service == null) {
                return List.of();
            }
            DataPlace to = service == null
                    ? null
                    : DataPlace.at(service, use.use().getSlot(), use.use().getTarget());
            if (service != null && to != null && to.source().equals(renamed(use.source(), other))) {
                add(service, use.use().getTarget(), use, use.place(), changes);
            }
        }
        return changes;
    }

    /**
     * Unrelated projects share names such as app and db, and images too. Either stack may lack services of the other,
     * such as those of a profile.
     */
    private boolean isSameProject(String otherStack) {
        Map<String, Service> others = new HashMap<>();
        state.services().values().stream()
                .filter(service -> stackOf(service).equals(otherStack))
                .forEach(service -> others.put(renamed(DisplayFormat.serviceName(service), otherStack), service));
        return (nextNames.containsAll(others.keySet()) || others.keySet().containsAll(nextNames))
                && services.stream().allMatch(service -> {
                    Service other = others.get(DisplayFormat.serviceName(service));
                    return other == null || settings(other).equals(settings(service));
                });
    }

    /** Returns what tells two applications apart, and does not change with a stack's name. */
    private static List<Object> settings(Service service) {
        ContainerSpec container = service.getSpec().getTask().getContainer();
        return List.of(
                repository(service),
                container.getCommandList(),
                container.getArgsList(),
                Set.copyOf(container.getEnvList()),
                Set.copyOf(service.getSpec().getEndpoint().getPortsList()));
    }

    private String renamed(String name, String otherStack) {
        return name.startsWith(otherStack + "_") ? stack + name.substring(otherStack.length()) : name;
    }

    private void add(Service service, String path, Use use, DataPlace from, List<DataChange> changes) {
        long slot = use.use().getSlot();
        DataPlace to = DataPlace.at(service, slot, path);
        VolumeRecord pinning = DataRecords.pinning(state, use.source(), use.use());
        String nodeId = pinning == null ? use.use().getNodeId() : pinning.getNodeId();
        boolean scaledAway = service.getSpec().hasReplicated()
                && slot > Math.max(1, service.getSpec().getReplicated().getReplicas());
        // A record without a node was released or renamed.
        if (from.equals(to) || nodeId.isEmpty() || scaledAway) {
            return;
        }
        String name = DisplayFormat.serviceName(service);
        boolean returns = to != null
                && usesOf(stack, name).stream()
                        .anyMatch(each -> each.place().equals(to)
                                && each.use().getTarget().equals(path));
        changes.add(new DataChange(stack, name, path, use.use(), from, nodeId, to, returns, isStillUsed(use)));
    }

    private boolean isStillUsed(Use use) {
        // One request of several does not show whether the other services of its stack will follow.
        return nextSources.contains(use.source())
                || usesBySource.getOrDefault(use.source(), List.of()).stream()
                        .map(Use::use)
                        .anyMatch(other -> DataRecords.isActive(other)
                                && !other.getStack().equals(use.use().getStack()));
    }

    private List<Use> usesOf(String stackName, String service) {
        return usesByService.getOrDefault(service, List.of()).stream()
                .filter(use -> use.use().getStack().equals(stackName))
                .toList();
    }

    private static String stackOf(Service service) {
        return service.getSpec().getAnnotations().getLabelsOrDefault(StackLabels.NAMESPACE, "");
    }

    private @Nullable Service deployed(String name) {
        return state.services().byName(name);
    }

    /** Images that a stack builds are named after their service, so they say nothing. */
    private static boolean hasSameImage(Service one, Service other) {
        return repository(one).equals(repository(other));
    }

    private static String repository(Service service) {
        String image = service.getSpec().getTask().getContainer().getImage();
        String path = ReferenceGrammar.split(image).path();
        return image.startsWith("localhost") && path.contains(stackOf(service)) ? "" : path;
    }
}
