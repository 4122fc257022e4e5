package io.skep.api.json;

import io.skep.api.http.JsonOut;
import io.skep.apitypes.finding.TaskEndReason;
import io.skep.apitypes.finding.TaskWait;
import io.skep.apitypes.json.JsonEnums;
import io.skep.common.ApiVersion;
import io.skep.control.model.TaskStates;
import io.skep.control.model.TaskWaits;
import io.skep.wire.ContainerStatus;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.TaskStatus;

/** Writes tasks as JSON. */
public final class TaskJson {
    private TaskJson() {}

    public static void write(JsonOut out, Task task, ApiVersion version) {
        out.text("ID", task.getId());
        CommonJson.meta(out, task.getMeta());
        CommonJson.annotations(out, task.getAnnotations());
        out.object("Spec", spec -> TaskSpecJson.write(spec, task.getSpec()));
        out.textOrOmit("ServiceID", task.getServiceId());
        out.unsignedOrOmit("Slot", task.getSlot());
        out.textOrOmit("NodeID", task.getNodeId());
        out.object("Status", status -> status(status, task.getStatus()));
        out.text("DesiredState", EnumNames.lower(task.getDesiredState()));
        out.arrayOrOmit("NetworksAttachments", task.getNetworksList(), (item, attachment) -> {
            item.object("Network", network -> NetworkJson.writeAttachment(network, attachment.getNetwork()));
            item.textsOrOmit("Addresses", attachment.getAddressesList());
        });
        CommonJson.genericResources(out, task.getAssignedGenericResourcesList());
        if (task.hasJobIteration()) {
            out.object(
                    "JobIteration",
                    iteration -> iteration.unsignedOrOmit(
                            "Index", task.getJobIteration().getIndex()));
        }
        if (!version.before(1, 42)) {
            out.arrayOrNull("Volumes", task.getVolumesList(), (item, volume) -> {
                item.textOrOmit("ID", volume.getId());
                item.textOrOmit("Source", volume.getSource());
                item.textOrOmit("Target", volume.getTarget());
            });
        }
    }

    private static void status(JsonOut out, TaskStatus status) {
        out.time("Timestamp", status.getTimestamp());
        // Docker's states have none for a task that goes on without a process.
        boolean stopped = TaskStates.isStoppedByUser(status);
        out.text("State", EnumNames.lower(stopped ? TaskState.SHUTDOWN : status.getState()));
        out.textOrOmit("Message", stopped ? "its container was stopped" : status.getMessage());
        out.textOrOmit("Err", stopped ? "" : status.getErr());
        TaskWait wait = stopped ? TaskWait.NONE : TaskWaits.of(status);
        if (!wait.isEmpty()) {
            out.text("WaitingReason", JsonEnums.name(wait.reason()));
        }
        TaskEndReason end = TaskWaits.end(status).reason();
        // A task that was removed while it waited still has the code of that wait.
        if (status.getStateValue() > TaskState.RUNNING_VALUE
                && status.hasReasonCode()
                && end != TaskEndReason.UNKNOWN) {
            out.text("EndReason", JsonEnums.name(end));
        }
        if (status.hasContainer()) {
            ContainerStatus container = status.getContainer();
            out.object("ContainerStatus", part -> {
                part.text("ContainerID", container.getContainerId());
                part.number("PID", container.getPid());
                part.number("ExitCode", container.getExitCode());
            });
        }
        out.object(
                "PortStatus",
                ports -> ports.arrayOrOmit("Ports", status.getPortStatus().getPortsList(), CommonJson::port));
    }
}
