package io.skep.control.status.explain;

import io.skep.apitypes.finding.Finding.Subject;
import io.skep.control.network.proxy.RouteTable;
import io.skep.control.project.Project;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Node;
import io.skep.wire.ProxyRoute;
import io.skep.wire.Service;

/** Names the cluster's objects in findings. */
public final class FindingSubjects {
    private FindingSubjects() {}

    public static Subject of(Node node) {
        return new Subject("node", node.getId(), DisplayFormat.name(node));
    }

    public static Subject of(Service service) {
        return new Subject("service", service.getId(), DisplayFormat.serviceName(service));
    }

    public static Subject of(Project project) {
        return new Subject("project", project.id(), project.qualifiedName());
    }

    /** Returns what a route leads to; the cluster for the dashboard or a device. */
    static Subject of(ProxyRoute route) {
        String name = route.getServiceName();
        if (route.hasProject()) {
            return new Subject("project", RouteTable.projectOf(route), name.substring(0, name.lastIndexOf('/')));
        }
        return route.getServiceId().isEmpty() ? Subject.CLUSTER : new Subject("service", route.getServiceId(), name);
    }
}
