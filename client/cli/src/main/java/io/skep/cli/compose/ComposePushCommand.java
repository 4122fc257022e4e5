package io.skep.cli.compose;

import io.skep.compose.file.Diagnostics;
import io.skep.compose.spec.ProjectOutline;
import io.skep.compose.spec.StackModel;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code skep compose push}: pushes built images from the manager. */
@Command(
        name = "push",
        description = {
            "Push the built images of services.",
            "A service needs both build and image. Needs the docker CLI."
        },
        footer = "skep compose push web")
final class ComposePushCommand extends ComposeVerb {
    @Parameters(paramLabel = "SERVICE", description = "Service (default: all)")
    private List<String> services = new ArrayList<>();

    @Option(names = "--ignore-push-failures", description = "Continue after a failed push, and exit with 0")
    private boolean ignoreFailures;

    @Option(names = "--include-deps", description = "Also push the services that these depend on")
    private boolean dependencies;

    @Option(
            names = {"-q", "--quiet"},
            description = "Print the output only if a push fails")
    private boolean quiet;

    @Override
    boolean supportsDryRun() {
        return true;
    }

    @Override
    boolean concernsStack() {
        return false;
    }

    @Override
    int run(ComposeSession session) throws IOException, InterruptedException {
        // A push needs none of the secrets whose absence a build reports.
        Diagnostics ignored = new Diagnostics();
        ProjectOutline outline = new ProjectOutline(session.project(services), ignored);
        ComposeBuilds builds = new ComposeBuilds(session, quiet, ignored);
        for (StackModel.Service service : outline.builds(outline.select(services, dependencies))) {
            builds.push(service, ignoreFailures);
        }
        return 0;
    }
}
