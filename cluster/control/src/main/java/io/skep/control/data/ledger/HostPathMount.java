package io.skep.control.data.ledger;

import io.skep.common.label.StackLabels;
import io.skep.common.volume.MountLabels;
import io.skep.control.data.mount.MountData;
import io.skep.control.model.StackUpdates;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.wire.Mount;
import io.skep.wire.Mount.BindOptions.Propagation;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.Task;
import io.skep.wire.TaskSpec;
import java.util.ArrayList;
import java.util.List;

/**
 * A host path whose files a task of a stack must not trade for an empty directory. It may be read-only.
 *
 * @param service the name of the service
 * @param single whether the service has one task at a time; otherwise each node has its own data
 * @param projectDirectory empty unless it is a path of a project that is used in place
 */
record HostPathMount(String service, String path, Mount mount, boolean single, String projectDirectory) {

    static List<HostPathMount> of(ClusterState state, Task task) {
        if (task.getSpec().getContainer().getMountsCount() == 0) {
            return List.of();
        }
        Service service = state.services().get(TaskStates.specServiceId(task));
        // A task outlives its removed service while it stops.
        return of(
                service == null
                        ? ServiceSpec.newBuilder()
                                .setAnnotations(task.getServiceAnnotations())
                                .build()
                        : service.getSpec(),
                task.getSpec());
    }

    /** The labels are the service's, because a change of them replaces no task. */
    static List<HostPathMount> of(ServiceSpec service, TaskSpec task) {
        if (!service.getAnnotations().containsLabels(StackLabels.NAMESPACE)) {
            return List.of();
        }
        boolean single = service.hasReplicatedJob()
                ? service.getReplicatedJob().getMaxConcurrent() <= 1
                : service.hasReplicated() && service.getReplicated().getReplicas() <= 1;
        List<HostPathMount> found = new ArrayList<>();
        for (MountData data : MountData.declared(task)) {
            if (data instanceof MountData.HostPath host
                    && host.belongsToApplication()
                    && !host.isDisposable(service.getAnnotations())
                    && !host.providesMounts()) {
                found.add(new HostPathMount(
                        service.getAnnotations().getName(),
                        host.path(),
                        host.mount(),
                        single,
                        MountLabels.projectDirectory(service.getAnnotations().getLabelsMap(), host.target())));
            }
        }
        return found;
    }

    /**
     * Returns whether only other clients have deployed a service's stack. The label alone does not tell, because a
     * volume with {@code o=bind} and a bind that any node creates do not get it.
     */
    static boolean keepsDockerPlacement(ClusterState state, String serviceName) {
        Service service = state.services().byName(serviceName);
        return service != null
                && !MountLabels.locatesBinds(service.getSpec().getAnnotations().getLabelsMap())
                && StackUpdates.history(state, StackUpdates.stackOf(service)).stream()
                        .allMatch(StackUpdates::isDirect);
    }

    /** Returns whether the task sees the file systems that are mounted below the path later. */
    boolean followsMounts() {
        Propagation propagation = mount.getBindOptions().getPropagation();
        return propagation == Propagation.SLAVE || propagation == Propagation.RSLAVE;
    }
}
