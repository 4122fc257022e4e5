package io.skep.control.command;

import io.skep.control.data.mount.ImageVolumeTargets;
import io.skep.control.model.CommandResults;
import io.skep.control.model.Lookups;
import io.skep.control.model.ProtoTimes;
import io.skep.control.model.TaskStates;
import io.skep.control.service.job.JobRuns;
import io.skep.control.service.job.RunProgress;
import io.skep.control.service.oneoff.OneOffCommands;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.ChangeServiceState;
import io.skep.wire.CommandResult;
import io.skep.wire.JobRun;
import io.skep.wire.Service;
import io.skep.wire.Task;
import java.time.Instant;
import java.util.List;

/**
 * Handles the command that stops, starts, restarts or takes down a service. The orchestrators then change its tasks.
 */
final class ServiceStateCommands {
    private ServiceStateCommands() {}

    static CommandResult change(Transaction transaction, Instant now, ChangeServiceState request) {
        Service stored = Lookups.require(transaction.state(), Kind.SERVICE, request.getServiceId());
        Service service = stored.toBuilder().clearPendingStop().build();
        Service changed = switch (request.getAction()) {
            case STOP -> stopped(transaction.state(), service, service.getDown(), now);
            case DOWN -> stopped(transaction.state(), service, true, now);
            case CREATE -> stopped(transaction.state(), service, false, now);
            case START -> started(transaction.state(), service, now);
            case RESTART -> service.getStopped() ? started(transaction.state(), service, now) : restarted(service, now);
            case UNRECOGNIZED -> throw Lookups.invalidArgument();
        };
        if (request.hasGracePeriod()) {
            setGracePeriod(transaction, request);
        }
        if (request.getAction() == ChangeServiceState.Action.DOWN) {
            OneOffCommands.removeDetached(transaction, service.getId());
        }
        if (service.getStopped() && !changed.getStopped()) {
            ComposeProjectRule.check(transaction.state(), changed);
        }
        if (service.getDown() && !changed.getDown()) {
            ServiceCommands.checkClaims(transaction.state(), changed);
        }
        StoppedContainers.endTasks(transaction, service);
        return CommandResults.of(changed.equals(stored) ? stored : transaction.put(Kind.SERVICE, changed));
    }

    private static Service stopped(ClusterState state, Service service, boolean down, Instant now) {
        Service.Builder stopped = service.toBuilder().setStopped(true).setDown(down);
        if (JobRuns.inProgress(service.getSchedule()) != null) {
            JobRuns.finish(stopped, JobRun.State.REPLACED, "", now);
        }
        if (down) {
            stopped.clearEndpoint();
        }
        return ImageVolumeTargets.remembered(state, service, stopped.build());
    }

    private static Service started(ClusterState state, Service service, Instant now) {
        if (!service.getStopped()) {
            return service;
        }
        Service.Builder started =
                service.toBuilder().clearStopped().clearDown().setStartedAt(ProtoTimes.timestamp(now));
        if (TaskStates.isJob(service)
                && !service.hasSchedule()
                && (service.getDown() || RunProgress.of(state, service).state() != JobRun.State.SUCCEEDED)) {
            JobRuns.start(started, null, now);
        }
        return started.build();
    }

    private static Service restarted(Service service, Instant now) {
        Service.Builder restarted = service.toBuilder();
        if (!TaskStates.isJob(service)) {
            // If the restart fails, the failure action must not return to an older version.
            restarted
                    .setPreviousSpec(service.getSpec())
                    .setPreviousSpecVersion(service.getSpecVersion())
                    .setSpecVersion(service.getMeta().getVersion())
                    .clearUpdateStatus()
                    .getSpecBuilder()
                    .getTaskBuilder()
                    .setForceUpdate(service.getSpec().getTask().getForceUpdate() + 1);
        } else if (JobRuns.isActive(service)) {
            JobRuns.start(restarted, null, now);
        }
        return restarted.build();
    }

    private static void setGracePeriod(Transaction transaction, ChangeServiceState request) {
        for (Task task : List.copyOf(transaction.state().tasksOfService(request.getServiceId()))) {
            if (!TaskStates.isTerminal(task) && task.getSpec().hasContainer()) {
                Task.Builder changed = task.toBuilder();
                changed.getSpecBuilder().getContainerBuilder().setStopGracePeriod(request.getGracePeriod());
                transaction.put(Kind.TASK, changed.build());
            }
        }
    }
}
