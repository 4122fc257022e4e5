package io.skep.control.status.explain;

import io.skep.common.label.StackLabels;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.AvailabilitySubject;
import io.skep.wire.Service;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/** The kinds of apps, and the app that a service belongs to. */
public final class AppSubjects {
    public static final String STACK = "stack";
    public static final String SERVICE = "service";
    public static final String PROJECT = "project";
    public static final String DEVICE = "device";

    private AppSubjects() {}

    /** Returns the services of each app, by name. Jobs answer nobody, and are left out. */
    public static Map<AvailabilitySubject, List<Service>> services(ClusterState state) {
        return state.services().values().stream()
                .filter(service -> !TaskStates.isJob(service))
                .sorted(Comparator.comparing(DisplayFormat::serviceName))
                .collect(Collectors.groupingBy(AppSubjects::appOf, LinkedHashMap::new, Collectors.toList()));
    }

    public static AvailabilitySubject appOf(Service service) {
        String stack = service.getSpec().getAnnotations().getLabelsOrDefault(StackLabels.NAMESPACE, "");
        return stack.isEmpty() ? subject(SERVICE, DisplayFormat.serviceName(service)) : subject(STACK, stack);
    }

    public static AvailabilitySubject subject(String kind, String name) {
        return AvailabilitySubject.newBuilder().setKind(kind).setName(name).build();
    }
}
