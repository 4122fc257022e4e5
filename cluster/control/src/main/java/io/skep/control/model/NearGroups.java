package io.skep.control.model;

import io.skep.common.label.SkepLabel;
import io.skep.common.volume.MountLabels;
import io.skep.store.ClusterState;
import io.skep.store.Event;
import io.skep.store.Kind;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Indexes the services that prefer one node because of {@link SkepLabel#NEAR}. A group consists of its anchor, which is
 * the service that the label names, and all services that name it. The anchor need not exist.
 */
public final class NearGroups {
    /** The IDs of the services with the label, by its value in lower case. */
    private final Map<String, Set<String>> byAnchor = new HashMap<>();

    public NearGroups(ClusterState state) {
        state.services().values().forEach(this::add);
    }

    /** Rejects invalid constraints. */
    public static void check(ServiceSpec spec) {
        try {
            var _ = Constraints.parse(expressions(spec));
        } catch (CommandException e) {
            String key = SkepLabel.NEAR_CONSTRAINTS.key();
            throw InvalidLabel.of(key, spec.getAnnotations().getLabelsOrDefault(key, ""), e.text());
        }
    }

    /** Returns the constraints of the group's other services; none if an earlier release stored invalid ones. */
    public static List<Constraint> constraints(ServiceSpec spec) {
        try {
            return Constraints.parse(expressions(spec));
        } catch (CommandException e) {
            return List.of();
        }
    }

    private static List<String> expressions(ServiceSpec spec) {
        String label = spec.getAnnotations().getLabelsOrDefault(SkepLabel.NEAR_CONSTRAINTS.key(), "");
        return label.isBlank() ? List.of() : List.of(label.split(",", -1));
    }

    /** Returns the name in a service's label, or the empty string. */
    public static String anchorName(Service service) {
        return service.getSpec()
                .getAnnotations()
                .getLabelsOrDefault(SkepLabel.NEAR.key(), "")
                .strip()
                .toLowerCase(Locale.ROOT);
    }

    /** Returns the IDs of the nodes that a label of the form {@code CONTAINER@NODE} names. */
    public static Set<String> containerNodes(ClusterState state, Service service) {
        String[] parts = anchorName(service).split("@", 2);
        return parts.length < 2
                ? Set.of()
                : state.nodes().values().stream()
                        .filter(node -> node.getDescription().getHostname().equalsIgnoreCase(parts[1]))
                        .map(node -> node.getId())
                        .collect(Collectors.toSet());
    }

    /** Returns whether a service has the label, or is named by one for its Docker socket. */
    public static boolean isMember(ClusterState state, Service service) {
        String name = DisplayFormat.serviceName(service);
        return !anchorName(service).isEmpty()
                || (service.getSpec().getTask().getContainer().getMountsList().stream()
                                .anyMatch(mount -> MountLabels.isDockerSocket(mount.getSource(), mount.getTarget()))
                        && state.services().values().stream()
                                .anyMatch(other -> name.equalsIgnoreCase(anchorName(other))));
    }

    public void observe(Event<?> event) {
        Event<Service> service = event.as(Kind.SERVICE);
        Service before = service == null ? null : service.before();
        if (before != null) {
            byAnchor.computeIfPresent(
                    anchorName(before), (_, ids) -> ids.remove(before.getId()) && ids.isEmpty() ? null : ids);
        }
        add(service == null ? null : service.after());
    }

    private void add(@Nullable Service service) {
        if (service != null && !anchorName(service).isEmpty()) {
            byAnchor.computeIfAbsent(anchorName(service), _ -> new TreeSet<>()).add(service.getId());
        }
    }

    /** Returns the services of a service's group, including itself; none if it has no group. */
    public List<Service> members(ClusterState state, String serviceId) {
        Service service = byAnchor.isEmpty() ? null : state.services().get(serviceId);
        if (service == null) {
            return List.of();
        }
        String name = anchorName(service).isEmpty()
                ? DisplayFormat.serviceName(service).toLowerCase(Locale.ROOT)
                : anchorName(service);
        List<Service> members = new ArrayList<>();
        for (String id : byAnchor.getOrDefault(name, Set.of())) {
            Service member = state.services().get(id);
            if (member != null) {
                members.add(member);
            }
        }
        Service anchor = state.services().byName(name);
        if (anchor != null && !members.isEmpty() && !anchorName(anchor).equals(name)) {
            members.add(anchor);
        }
        return members;
    }
}
