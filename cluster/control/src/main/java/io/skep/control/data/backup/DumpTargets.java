package io.skep.control.data.backup;

import io.skep.control.data.volume.BackupLabels;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Network;
import io.skep.wire.NetworkAttachmentConfig;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskSpec;
import io.skep.wire.VolumeJob;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Decides in which tasks a dump command may run. The user who set the command was allowed to deploy the spec that came
 * with it, but perhaps not the earlier spec that a task still runs, which may have a host mount or a capability.
 */
final class DumpTargets {
    private DumpTargets() {}

    /** Returns why the dump commands of a job must not run on its node, or null. */
    static @Nullable String denial(ClusterState state, VolumeJob job) {
        for (VolumeJob.Dump dump : job.getDumpsList()) {
            Service service = state.services().get(dump.getServiceId());
            if (service == null) {
                // Its tasks were checked when the job started, and it gets no new ones.
                continue;
            }
            for (Task task : state.tasksOfService(service.getId())) {
                if (task.getNodeId().equals(job.getNodeId())
                        && !TaskStates.isTerminal(task)
                        && !allows(service, task, dump.getCommand())) {
                    String name = DisplayFormat.serviceName(service);
                    return "task " + task.getId() + " of service " + name + " runs another spec than the one with the"
                            + " dump command; wait for the update, or finish it with \"skep service update --force"
                            + " --update-delay 0s " + name + "\"";
                }
            }
        }
        return null;
    }

    private static boolean allows(Service service, Task task, String command) {
        return command.equals(BackupLabels.command(task.getServiceAnnotations()))
                || (command.equals(BackupLabels.command(service.getSpec().getAnnotations()))
                        && privileges(task.getSpec())
                                .equals(privileges(service.getSpec().getTask()))
                        && task.getNetworksList().stream()
                                .allMatch(attached ->
                                        attached.getNetwork().getSpec().getIngress()
                                                || names(service, attached.getNetwork())));
    }

    /** Old clients put the networks in the service's spec, so a task's spec may not name them. */
    private static boolean names(Service service, Network network) {
        return Stream.concat(
                        service.getSpec().getNetworksList().stream(),
                        service.getSpec().getTask().getNetworksList().stream())
                .map(NetworkAttachmentConfig::getTarget)
                .anyMatch(target -> target.equals(network.getId())
                        || target.equals(network.getSpec().getAnnotations().getName()));
    }

    /** Clears the fields that give a process no access to anything outside its container. */
    private static TaskSpec privileges(TaskSpec spec) {
        TaskSpec.Builder rest = spec.toBuilder().clearRestart().clearPlacement().clearForceUpdate();
        rest.getContainerBuilder()
                .clearImage()
                .clearPullOptions()
                .clearCommand()
                .clearArgs()
                .clearEnv()
                .clearHealthcheck()
                .clearStopGracePeriod();
        return rest.build();
    }
}
