package io.skep.control.data.verdict;

import io.skep.common.label.StackLabels;
import io.skep.control.data.DataUsers;
import io.skep.control.data.mount.MountData;
import io.skep.control.model.Lookups;
import io.skep.store.ClusterState;
import io.skep.wire.ContainerSpec;
import io.skep.wire.Node;
import io.skep.wire.Service;
import io.skep.wire.StandbyDuty;
import io.skep.wire.StandbyTask;
import io.skep.wire.Task;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/** Builds the tasks that a standby checks. They are never stored. */
public final class StandbyTaskSpecs {
    private StandbyTaskSpecs() {}

    /** Returns a task for each current duty of a node. */
    public static List<StandbyTask> of(ClusterState state, String nodeId) {
        Node node = state.nodes().get(nodeId);
        List<StandbyTask> tasks = new ArrayList<>();
        for (StandbyDuty duty : node == null ? List.<StandbyDuty>of() : node.getStandbyDutiesList()) {
            Service service = state.services().get(duty.getServiceId());
            if (service != null && service.getSpecVersion().getIndex() == duty.getSpecVersion()) {
                tasks.add(StandbyTask.newBuilder()
                        .setDuty(duty)
                        .setTask(withoutSecrets(next(state, service, 1)).setNodeId(nodeId))
                        .build());
            }
        }
        return tasks;
    }

    /** Returns the task that a slot would get next, without addresses. */
    public static Task next(ClusterState state, Service service, long slot) {
        Task.Builder task = DataUsers.nextTask(service, slot).toBuilder();
        if (service.getSpec().getTask().hasLogDriver()) {
            task.setLogDriver(service.getSpec().getTask().getLogDriver());
        }
        Lookups.networksOf(service.getSpec()).stream()
                .flatMap(config -> Stream.ofNullable(Lookups.network(state, config.getTarget())))
                .forEach(network -> task.addNetworksBuilder().setNetwork(network));
        return task.build();
    }

    /** Of all that may be confidential, a node that does not run a task gets only the registry credentials. */
    private static Task.Builder withoutSecrets(Task whole) {
        Task.Builder task = whole.toBuilder().clearLogDriver();
        task.getServiceAnnotationsBuilder()
                .clearLabels()
                .putLabels(
                        StackLabels.NAMESPACE,
                        whole.getServiceAnnotations().getLabelsOrDefault(StackLabels.NAMESPACE, ""));
        ContainerSpec.Builder container = task.getSpecBuilder()
                .clearLogDriver()
                .getContainerBuilder()
                .clearCommand()
                .clearArgs()
                .clearEnv()
                .clearLabels()
                .clearHealthcheck()
                .clearSecrets()
                .clearConfigs()
                .clearMounts();
        for (MountData data : MountData.declared(whole.getSpec())) {
            container.addMounts(data instanceof MountData.External external ? external.withoutOptions() : data.mount());
        }
        return task;
    }
}
