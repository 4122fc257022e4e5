package io.skep.cli.compose;

import io.skep.compose.file.ComposeProject;
import io.skep.compose.spec.ProjectOutline;
import io.skep.compose.spec.StackModel;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code skep compose build}: builds images on the manager, and deploys nothing. */
@Command(
        name = "build",
        description = {"Build the images of services.", "The next up deploys them. Needs the docker CLI."},
        footer = "skep compose build --pull web")
final class ComposeBuildCommand extends ComposeVerb {
    @Parameters(paramLabel = "SERVICE", description = "Service (default: all)")
    private List<String> services = new ArrayList<>();

    @Option(
            names = "--build-arg",
            paramLabel = "NAME[=VALUE]",
            description = "Build argument; without a value, that of the variable")
    private List<String> arguments = new ArrayList<>();

    @Option(names = "--ssh", paramLabel = "ID[=PATH]", description = "SSH agent or key for the build, such as default")
    private String ssh = "";

    @Option(
            names = "--provenance",
            paramLabel = "VALUE",
            description = "Whether to attach provenance, as in docker build")
    private String provenance = "";

    @Option(names = "--progress", hidden = true)
    private ComposeOptions.Progress progress = ComposeOptions.Progress.AUTO;

    /** Older manuals have these, and they no longer have an effect in Compose. */
    @Option(
            names = {"--parallel", "--compress", "--force-rm", "--no-rm"},
            hidden = true)
    private boolean unusedObsolete;

    @Option(names = "--no-cache", description = "Run every step again")
    private boolean noCache;

    @Option(names = "--pull", description = "Look for newer base images")
    private boolean pull;

    @Option(names = "--push", description = "Push the images afterwards")
    private boolean push;

    @Option(
            names = {"-q", "--quiet"},
            description = "Print the output only if a build fails")
    private boolean quiet;

    @Option(names = "--with-dependencies", description = "Also build the services that these depend on")
    private boolean dependencies;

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
        ComposeProject project = session.project(services);
        return session.report(!quiet, diagnostics -> {
            ProjectOutline outline = new ProjectOutline(project, diagnostics);
            List<StackModel.Service> selected = outline.builds(outline.select(services, dependencies));
            diagnostics.requireNoErrors();
            if (selected.isEmpty()) {
                session.progress("No service to build");
            }
            ComposeBuilds builds =
                    new ComposeBuilds(session, quiet || progress == ComposeOptions.Progress.QUIET, diagnostics);
            for (StackModel.Service service : selected) {
                builds.build(service, options(project.variables()));
                if (push) {
                    builds.push(service, false);
                }
            }
            return 0;
        });
    }

    private List<String> options(Map<String, String> variables) {
        List<String> options = new ArrayList<>();
        for (String argument : arguments) {
            options.add(
                    "--build-arg=" + argument + (variables.containsKey(argument) ? "=" + variables.get(argument) : ""));
        }
        if (noCache) {
            options.add("--no-cache");
        }
        if (pull) {
            options.add("--pull");
        }
        if (!ssh.isEmpty()) {
            options.add("--ssh=" + ssh);
        }
        if (!provenance.isEmpty()) {
            options.add("--provenance=" + provenance);
        }
        return options;
    }
}
