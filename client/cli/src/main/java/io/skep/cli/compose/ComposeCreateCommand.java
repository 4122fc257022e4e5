package io.skep.cli.compose;

import io.skep.compose.deploy.StackPlan;
import io.skep.compose.spec.StackModel;
import java.io.IOException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** {@code skep compose create}: deploys services in the state stopped. */
@Command(
        name = "create",
        description = {
            "Create or update services without starting them.",
            "A running service is stopped if it has changed."
        },
        footer = "skep compose create")
final class ComposeCreateCommand extends ComposeVerb {
    @Mixin
    private CreationOptions options = new CreationOptions();

    @Override
    boolean supportsDryRun() {
        return true;
    }

    @Override
    int run(ComposeSession session) throws IOException, InterruptedException {
        ProjectDeployment deployment = options.deployment(session, false, false);
        StackModel stack = session.report(true, deployment::model);
        StackPlan plan = session.report(true, diagnostics -> deployment.plan(stack, diagnostics));
        session.differences().ofCreation(stack, plan);
        deployment.create(plan);
        return 0;
    }
}
