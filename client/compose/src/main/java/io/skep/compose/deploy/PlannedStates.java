package io.skep.compose.deploy;

import io.skep.apitypes.service.RunState;
import io.skep.apitypes.service.ServiceRoutes;
import io.skep.compose.deploy.StackPlan.ServiceStep;
import java.io.IOException;
import java.util.function.Consumer;

/** Starts and stops the services of a plan that changes no spec, and so needs no deployment. */
final class PlannedStates {
    private PlannedStates() {}

    /** Returns the line of progress for a service of which a deployment changes only the state. */
    static String inProgress(StackPlan plan, String service) {
        boolean starts = plan.services().stream()
                .anyMatch(step -> step.name().equals(service) && step.state() == RunState.RUNNING);
        return (starts ? "Starting service " : "Creating service ") + service;
    }

    /** The leader holds each task until its dependencies are up. */
    static void apply(StackApi api, StackPlan plan, Consumer<String> progress) throws IOException {
        for (ServiceStep step : plan.submittedServices()) {
            if (step.state() == RunState.RUNNING) {
                progress.accept("Starting service " + step.name());
                api.call(ServiceRoutes.START.at(step.id()));
            } else {
                api.call((step.state() == RunState.DOWN ? ServiceRoutes.DOWN : ServiceRoutes.CREATE).at(step.id()));
            }
        }
    }
}
