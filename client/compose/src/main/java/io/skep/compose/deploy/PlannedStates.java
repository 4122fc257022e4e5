package io.skep.compose.deploy;

import io.skep.apitypes.cluster.ClusterFeatures;
import io.skep.apitypes.service.RunState;
import io.skep.apitypes.service.ServiceRoutes;
import io.skep.compose.deploy.StackPlan.ServiceStep;
import java.io.IOException;
import java.util.function.Consumer;

/** Starts and stops the services of a plan that changes no spec, and so needs no deployment. */
final class PlannedStates {
    private PlannedStates() {}

    /** Older managers would ignore the states in a deployment. */
    static void requireSupported(StackPlan plan, ClusterFeatures features) throws IOException {
        for (ServiceStep step : plan.services()) {
            boolean starts = step.state() == RunState.RUNNING;
            if (step.changesState() && !features.allDeployments() && (plan.changesServices() || !starts)) {
                throw new IOException((starts
                                ? "starting service " + step.name() + " in a deployment"
                                : "deploying service " + step.name() + " without starting it")
                        + " needs feature level 7 on all managers; upgrade Skep on them"
                        + (starts ? ", or run skep stack deploy and then skep start" : ""));
            }
        }
    }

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
