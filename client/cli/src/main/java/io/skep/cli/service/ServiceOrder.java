package io.skep.cli.service;

import io.skep.common.label.SkepLabel;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/** Orders services by their dependencies, which include the service whose network namespace they join. */
public final class ServiceOrder {
    private ServiceOrder() {}

    /** Groups services so that each depends only on those of earlier groups. */
    public static List<List<ServiceTarget>> stages(List<ServiceTarget> services) {
        List<List<ServiceTarget>> stages = new ArrayList<>();
        List<ServiceTarget> left = new ArrayList<>(services);
        while (!left.isEmpty()) {
            List<ServiceTarget> free = left.stream()
                    .filter(service -> left.stream().noneMatch(other -> needs(service, other)))
                    .toList();
            // A rollback can close a cycle.
            stages.add(free.isEmpty() ? List.copyOf(left) : free);
            left.removeAll(stages.getLast());
        }
        return stages;
    }

    /** Adds the stopped services that these need, directly or not. */
    static List<ServiceTarget> withStoppedDependencies(List<ServiceTarget> services, List<ServiceTarget> all) {
        return withDependencies(services, all).stream()
                .filter(each -> services.contains(each) || each.service().flag("Stopped"))
                .toList();
    }

    /** Adds the services that these need, directly or not. */
    public static List<ServiceTarget> withDependencies(List<ServiceTarget> services, List<ServiceTarget> all) {
        List<ServiceTarget> needed = new ArrayList<>(services);
        for (int i = 0; i < needed.size(); i++) {
            for (ServiceTarget other : all) {
                if (needs(needed.get(i), other) && !needed.contains(other)) {
                    needed.add(other);
                }
            }
        }
        return needed;
    }

    static boolean joinsNetworkOf(ServiceTarget companion, ServiceTarget provider) {
        return companion
                .service()
                .text("Spec", "Labels", SkepLabel.NETWORK_MODE.key())
                .equalsIgnoreCase("service:" + provider.name());
    }

    private static boolean needs(ServiceTarget service, ServiceTarget other) {
        return joinsNetworkOf(service, other)
                || Stream.of(service.service()
                                .text("Spec", "Labels", SkepLabel.DEPENDS_ON.key())
                                .split(",", -1))
                        .anyMatch(entry -> entry.split("[:?]", 2)[0].strip().equalsIgnoreCase(other.name()));
    }
}
