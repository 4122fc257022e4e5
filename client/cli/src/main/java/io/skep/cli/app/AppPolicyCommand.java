package io.skep.cli.app;

import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.ApiCommand;
import io.skep.cli.engine.ApiObjects;
import io.skep.common.label.SkepLabel;
import io.skep.compose.deploy.SpecEdits;
import io.skep.http.ApiClient;
import java.io.IOException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code skep app policy}. */
@Command(
        name = "policy",
        description = {
            "Set how far the cluster trusts the projects of a node.",
            "quiet: only administrators see them, and their faults are notices. watched: their faults are problems, and are sent to the notification channels. approved: they are also backed up, and may have HTTPS names."
        },
        footer = "skep app policy oak approved",
        mixinStandardHelpOptions = true)
final class AppPolicyCommand extends ApiCommand {
    @Parameters(index = "0", paramLabel = "NODE", description = "Name or ID of the node")
    private String node = "";

    @Parameters(index = "1", paramLabel = "POLICY", description = "quiet, watched or approved")
    private String policy = "";

    AppPolicyCommand(CommandContext terminal) {
        super(terminal);
    }

    @Override
    protected void run(ApiClient api) throws IOException {
        ApiObjects.update(
                api,
                ApiObjects.path("node", node),
                found -> SpecEdits.with(found.fields("Spec"), policy, "Labels", SkepLabel.PROJECTS.key()));
        print("The projects of node " + node + " are " + policy + ".");
    }
}
