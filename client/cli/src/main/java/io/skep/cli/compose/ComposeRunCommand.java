package io.skep.cli.compose;

import io.skep.apitypes.service.OneOffRequest;
import io.skep.apitypes.service.RunState;
import io.skep.cli.command.CommandContext;
import io.skep.cli.container.AddedMounts;
import io.skep.cli.container.RunOptions;
import io.skep.cli.engine.ApiObjects;
import io.skep.cli.ps.ContainerListing;
import io.skep.cli.service.ServiceTarget;
import io.skep.common.json.JsonView;
import io.skep.compose.deploy.ComposeDeployer;
import io.skep.compose.deploy.DataCopy;
import io.skep.compose.deploy.PlannedObjects;
import io.skep.compose.deploy.PullPolicy;
import io.skep.compose.deploy.RunSpec;
import io.skep.compose.deploy.ServiceSelection;
import io.skep.compose.deploy.StackBuilds;
import io.skep.compose.deploy.StackChange;
import io.skep.compose.deploy.StackDeployer;
import io.skep.compose.deploy.StackPlan;
import io.skep.compose.file.ComposeLoader;
import io.skep.compose.file.ComposeProject;
import io.skep.compose.file.ComposeSource;
import io.skep.compose.file.Diagnostics;
import io.skep.compose.file.LocalProjectFiles;
import io.skep.compose.spec.ProjectOutline;
import io.skep.compose.spec.StackModel;
import io.skep.yaml.YamlException;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code skep compose run}: runs a one-off task with the spec that the files give its service. */
@Command(
        name = "run",
        description = {
            "Run a command in a new container of a service, as the files describe it.",
            "This starts the service's dependencies, and leaves its own containers alone."
        },
        footer = "skep compose run --rm web ./manage.py migrate")
final class ComposeRunCommand extends ComposeVerb {
    @Mixin
    private RunOptions options = new RunOptions();

    @Option(names = "--rm", description = "Remove the container after its exit, which without --detach always happens")
    private boolean remove;

    @Option(
            names = {"-d", "--detach"},
            description = "Print the container's ID, and leave it running")
    private boolean detach;

    @Option(
            names = "--name",
            paramLabel = "NAME",
            description = "Name of the container, for DNS, the docker CLI, and skep exec, logs and stop")
    private String containerName = "";

    @Option(names = "--no-deps", description = "Do not start the services that it depends on")
    private boolean noDependencies;

    @Option(
            names = {"-p", "--publish"},
            paramLabel = "PORTS",
            description = "Port to publish on the container's node, such as 8080:80")
    private List<String> ports = new ArrayList<>();

    @Option(
            names = {"-P", "--service-ports"},
            description = "Publish the service's ports on the container's node")
    private boolean servicePorts;

    @Option(names = "--use-aliases", description = "Also answer to the service's DNS names")
    private boolean useAliases;

    @Option(
            names = {"-l", "--label"},
            paramLabel = "KEY=VALUE",
            description = "Label of the container")
    private Map<String, String> labels = new LinkedHashMap<>();

    @Option(names = "--cap-add", paramLabel = "NAME", description = "Capability to add")
    private List<String> addedCapabilities = new ArrayList<>();

    @Option(names = "--cap-drop", paramLabel = "NAME", description = "Capability to drop")
    private List<String> droppedCapabilities = new ArrayList<>();

    @Option(names = "--env-from-file", paramLabel = "FILE", description = "File of environment variables")
    private List<String> variableFiles = new ArrayList<>();

    @Option(names = "--build", description = "Build the images first, also if they exist")
    private boolean build;

    @Option(
            names = "--pull",
            paramLabel = "WHEN",
            description = "When to pull: always, missing or never (default: pull_policy)")
    private PullPolicy pull = PullPolicy.POLICY;

    @Option(
            names = {"-q", "--quiet"},
            description = "Print no progress")
    private boolean quiet;

    @Option(names = "--quiet-build", description = "Print no output of builds")
    private boolean quietBuild;

    @Option(names = "--quiet-pull", description = "Print no progress of downloads")
    private boolean quietPull;

    @Option(names = "--remove-orphans", description = "Remove the services that the files lack")
    private boolean removeOrphans;

    @Parameters(index = "0", paramLabel = "SERVICE", description = "Service")
    private String key = "";

    @Parameters(index = "1..*", paramLabel = "COMMAND", description = "Command and arguments (default: the service's)")
    private List<String> command = new ArrayList<>();

    @Override
    boolean takesCommand() {
        return true;
    }

    @Override
    int run(ComposeSession session) throws IOException, InterruptedException {
        if (servicePorts && !ports.isEmpty()) {
            throw new IOException("--service-ports and --publish exclude each other; remove one");
        }
        if (quiet) {
            session.silence();
        }
        session.daemon().surviveInterrupts();
        CommandContext terminal = session.terminal();
        session.usesDependencies(!noDependencies);
        ComposeProject project = session.project(List.of(key));
        RunSpec published = RunSpec.ofOptions(List.of(), ports, terminal.environment());
        readVariables();
        AddedMounts mounts = options.prepare(terminal, session.api());
        // The notes of a first deployment say where the command's data goes.
        boolean isNew = session.resolver().findInProject(key) == null;
        StackModel stack = session.report(isNew, session.deployment(List.of(key))::wholeModel);
        if (!noDependencies) {
            startDependencies(session, stack, isNew);
        }
        ProjectDeployment deployment = deployment(session, List.of(key));
        deployment.dependencies(false);
        deployment.removeOrphans(removeOrphans);
        StackPlan plan =
                session.report(isNew, diagnostics -> deployment.plan(deployment.model(diagnostics), diagnostics));
        StackPlan.ServiceStep step = plan.services().getFirst();
        CommandContext withVariables = terminal.withEnvironment(project.variables());
        RunSpec own = provide(session, deployment, plan);
        RunSpec spec = mounts.addTo(
                own.withPortsOf(servicePorts ? own : published)
                        .withContainerLabels(labels)
                        .withCapabilities(addedCapabilities, droppedCapabilities),
                name -> volumeName(project, name),
                stack.services().stream()
                        .map(each -> new RunSpec(new JsonView(each.spec())))
                        .toList());
        OneOffRequest.Variant variant = new OneOffRequest.Variant(
                spec.json(),
                step.registryAuth(),
                containerName,
                detach,
                !remove,
                useAliases,
                List.copyOf(labels.keySet()));
        session.differences()
                .ofRun(
                        project.root().get("services").get(key),
                        ProjectLifecycle.replicas(ContainerListing.ofStack(session.api(), plan.name()), step.name()),
                        remove,
                        detach);
        return options.run(withVariables, session.api(), deployed(session, step), variant, command);
    }

    private void readVariables() throws IOException {
        for (String file : variableFiles.reversed()) {
            Diagnostics diagnostics = new Diagnostics();
            try {
                options.addVariables(ComposeLoader.parseVariables(
                        new ComposeSource(file, new LocalProjectFiles(Path.of("")).read(file)), diagnostics));
            } catch (YamlException e) {
                throw new IOException("invalid --env-from-file: " + e.getMessage(), e);
            }
            diagnostics.requireNoErrors();
        }
    }

    private ProjectDeployment deployment(ComposeSession session, List<String> services) {
        ProjectDeployment deployment = session.deployment(services);
        deployment.build(build ? StackBuilds.When.ALWAYS : StackBuilds.When.MISSING);
        deployment.pull(pull);
        deployment.quietBuild(quiet || quietBuild);
        deployment.quietPull(quiet || quietPull);
        return deployment;
    }

    private void startDependencies(ComposeSession session, StackModel stack, boolean withNotes)
            throws IOException, InterruptedException {
        // The service itself comes after all that it needs.
        List<StackModel.Service> needed =
                ServiceSelection.select(stack, List.of(key), true).services();
        List<String> keys = needed.subList(0, needed.size() - 1).stream()
                .map(ServiceSelection::key)
                .toList();
        if (keys.isEmpty()) {
            return;
        }
        ProjectDeployment deployment = deployment(session, keys);
        StackPlan plan = session.report(
                withNotes, diagnostics -> deployment.plan(ServiceSelection.select(stack, keys, false), diagnostics));
        ComposeDeployer deployer = deployment.starter(plan);
        deployer.submit(deployment.exited(plan));
        deployer.awaitDependenciesOf(needed.getLast().spec());
    }

    /** Gives the cluster what the command needs, and returns its spec. A new service is deployed in the state down. */
    private static RunSpec provide(ComposeSession session, ProjectDeployment deployment, StackPlan plan)
            throws IOException, InterruptedException {
        StackPlan.ServiceStep step = plan.services().getFirst();
        if (step.id().isEmpty()) {
            deployment.deploy(plan.withStates(_ -> RunState.DOWN), false);
            return new RunSpec(deployed(session, step).service().at("Spec"));
        }
        for (StackChange removal : plan.removals()) {
            removal.make(
                    session::progress, () -> session.api().deleteIfExists(ApiObjects.path("service", removal.name())));
        }
        PlannedObjects objects = PlannedObjects.prepare(session.api(), plan, session::progress);
        objects.store();
        RunSpec spec = new RunSpec(new JsonView(objects.spec(step)));
        if (!spec.image().equals(new RunSpec(deployed(session, step).service().at("Spec")).image())) {
            new DataCopy(session.api(), session::progress)
                    .before(
                            plan.name(),
                            spec.image(),
                            new StackDeployer.Waiting(
                                    false,
                                    false,
                                    StackDeployer.TIMEOUT_DEFAULT,
                                    session.terminal().clock(),
                                    session::progress));
        }
        return spec;
    }

    private static ServiceTarget deployed(ComposeSession session, StackPlan.ServiceStep step) throws IOException {
        return new ServiceTarget(session.api().get(ApiObjects.path("service", step.name())), null);
    }

    private static String volumeName(ComposeProject project, String given) {
        return project.root().get("volumes").members().containsKey(given)
                ? new ProjectOutline(project, new Diagnostics()).name("volumes", given)
                : given;
    }
}
