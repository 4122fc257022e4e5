package io.skep.dashboard.report;

import io.skep.apitypes.balance.AppVerdict;
import io.skep.apitypes.stack.StackDeployment;
import io.skep.apitypes.volume.PeriodicDetails;
import java.util.List;

/** A record that a running command reports. */
public sealed interface CommandEvent
        permits CommandPlan,
                CommandFailure,
                CommandEvent.Step,
                CommandEvent.Warning,
                CommandEvent.Note,
                CommandEvent.BackedUp,
                CommandEvent.Deployment,
                CommandEvent.Verdict,
                CommandEvent.OldData {
    /**
     * The state of one part of the work. It replaces the last step with the same subject.
     *
     * @param subject such as a service; empty for the status of the whole command, which ends with it
     */
    record Step(String subject, State state, String detail) implements CommandEvent {
        public enum State {
            WORKING,
            DONE,
            FAILED
        }

        public static Step status(List<String> lines) {
            return new Step("", State.WORKING, String.join("\n", lines));
        }
    }

    record Warning(String message) implements CommandEvent {}

    /** A part of the result that the plan could not name, such as where the old data is. */
    record Note(String message) implements CommandEvent {}

    /**
     * A step of a backup has succeeded.
     *
     * @param step its name in the status of backups
     */
    record BackedUp(String step) implements CommandEvent {}

    /** The latest state of a deployment that the command follows. */
    record Deployment(StackDeployment deployment) implements CommandEvent {}

    /** What the loss of a node would do to the app, now that the command has ended. */
    record Verdict(AppVerdict verdict) implements CommandEvent {}

    /** The files that a failover has left on a node. */
    record OldData(PeriodicDetails.Kept kept) implements CommandEvent {}
}
