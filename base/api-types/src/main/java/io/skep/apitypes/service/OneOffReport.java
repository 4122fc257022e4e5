package io.skep.apitypes.service;

import io.skep.apitypes.finding.WaitingReason;
import io.skep.apitypes.json.OmitEmpty;
import org.jspecify.annotations.Nullable;

/**
 * The progress of a one-off task.
 *
 * @param taskId the task's ID
 * @param state the task's state, as in Docker's API
 * @param containerId its container, once that exists
 * @param error why it cannot start, or was stopped
 * @param exitCode present once the command has exited
 * @param waiting what it has been waiting for
 * @param waitingReason the same for programs
 */
public record OneOffReport(
        String taskId,
        String state,
        @OmitEmpty String containerId,
        @OmitEmpty String error,
        @Nullable Integer exitCode,
        @OmitEmpty String waiting,
        @Nullable WaitingReason waitingReason) {}
