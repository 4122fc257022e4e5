package io.skep.control.command;

import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.control.model.CommandResults;
import io.skep.control.model.Lookups;
import io.skep.control.model.TaskStates;
import io.skep.control.service.job.JobRuns;
import io.skep.control.service.job.JobSchedule;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.CommandResult;
import io.skep.wire.JobRun;
import io.skep.wire.RunJob;
import io.skep.wire.Service;
import java.time.Instant;
import java.util.List;

/** Handles the command that runs a job now. */
final class JobCommands {
    private JobCommands() {}

    static CommandResult run(Transaction transaction, Instant now, RunJob request) {
        Service job = Lookups.require(transaction.state(), Kind.SERVICE, request.getServiceId());
        String name = DisplayFormat.serviceName(job);
        if (!TaskStates.isJob(job)) {
            throw new CommandException(
                    Code.INVALID_ARGUMENT,
                    "service " + name + " is not a job; only services of mode replicated-job or global-job can be run");
        }
        if (job.getStopped()) {
            throw new CommandException(
                    Code.FAILED_PRECONDITION, "job " + name + " is stopped; start it with \"skep start " + name + "\"");
        }
        if (JobSchedule.isSuspended(job)) {
            throw new CommandException(
                    Code.FAILED_PRECONDITION,
                    "job " + name + " is suspended, because it has 0 replicas; resume it with \"skep service scale "
                            + name + "=1\"");
        }
        List<JobRun> runs = JobRuns.of(transaction.state(), job);
        if (!request.getReplace() && !runs.isEmpty() && runs.getLast().getState() == JobRun.State.RUNNING) {
            throw new CommandException(
                    Code.ALREADY_EXISTS,
                    "run " + runs.getLast().getNumber() + " of job " + name
                            + " is in progress; wait for it, or stop it with --replace");
        }
        Service.Builder started = job.toBuilder();
        JobRuns.start(started, null, now);
        return CommandResults.of(transaction.put(Kind.SERVICE, started.build()));
    }
}
