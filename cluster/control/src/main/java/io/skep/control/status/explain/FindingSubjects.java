package io.skep.control.status.explain;

import io.skep.apitypes.finding.Finding.Subject;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Node;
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
}
