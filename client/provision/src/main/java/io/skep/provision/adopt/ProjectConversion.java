package io.skep.provision.adopt;

import io.skep.apitypes.finding.Finding;
import io.skep.common.json.JsonView;
import io.skep.common.label.StackLabels;
import io.skep.common.text.ShellWords;
import io.skep.compose.adopt.StackAdoption;
import io.skep.compose.deploy.DockerLogins;
import io.skep.http.ApiClient;
import io.skep.http.ApiRequest;
import io.skep.http.ApiStatusException;
import io.skep.http.BridgeNetworks;
import io.skep.http.DockerSnapshot;
import io.skep.provision.adopt.ProjectConversionJournal.Phase;
import io.skep.provision.apply.HostTasks;
import io.skep.provision.apply.ProvisionProgress;
import io.skep.provision.host.SkepHost;
import io.skep.provision.host.SwarmFacts;
import io.skep.provision.ssh.RootShell;
import java.io.IOException;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BiFunction;
import org.jspecify.annotations.Nullable;

/**
 * Turns one Compose project of a Skep node into a stack. Its containers are only stopped until the stack has passed the
 * {@link AppCheck}, so a failure starts them again. A second run continues from the {@link ProjectConversionJournal}.
 */
public final class ProjectConversion {
    /** The leader refuses the stack until the node has reported that the containers have stopped. */
    private static final Duration REPORT_TIMEOUT = Duration.ofSeconds(15);

    /** A container may have any grace period. A lost connection is noticed by ssh. */
    private static final Duration STOP_TIMEOUT = Duration.ofHours(24);

    private static final int NOT_MODIFIED = 304;
    private static final int NOT_FOUND = 404;

    /**
     * The node of a project.
     *
     * @param name the host in messages
     * @param local whether it is reached without ssh
     * @param namesakes the other hosts that have a project of the same name
     */
    public record Site(
            String name, SkepHost host, boolean local, SwarmFacts swarm, ApiClient manager, List<String> namesakes) {}

    private final String name;
    private final Site site;
    private final RootShell shell;
    private final ApiClient engine;
    private final DockerLogins logins;
    private final InstantSource clock;
    private final ProvisionProgress progress;
    private final Duration timeout;

    /** Creates a conversion. The timeout applies to each wait for the app. */
    public ProjectConversion(
            String name,
            Site site,
            DockerLogins logins,
            InstantSource clock,
            ProvisionProgress progress,
            Duration timeout) {
        this.name = name;
        this.site = site;
        this.shell = site.host().shell();
        this.engine = site.host().api();
        this.logins = logins;
        this.clock = clock;
        this.progress = progress;
        this.timeout = timeout;
    }

    /** Returns whether a host has containers of a project, or its unfinished conversion. */
    public static boolean isOn(SkepHost host, String name) throws IOException {
        return !containerIds(host.api(), name).isEmpty() || ProjectConversionJournal.read(host.shell(), name) != null;
    }

    public static IOException notFound(String name, String where) {
        return new IOException("found no container of a Compose project " + name + " on " + where
                + "; see skep app ls for the projects and stacks");
    }

    private static List<String> containerIds(ApiClient engine, String name) throws IOException {
        return withLabel(engine, DockerSnapshot.PROJECT_LABEL + "=" + name).stream()
                .filter(container ->
                        container.text("Labels", "com.docker.compose.oneoff").equalsIgnoreCase("false")
                                && !isTask(container)
                                && !container.text("State").matches("dead|removing"))
                .map(container -> container.text("Id"))
                .toList();
    }

    private static List<JsonView> withLabel(ApiClient engine, String label) throws IOException {
        return engine.list("/containers/json" + ApiRequest.filters(Map.of("label", List.of(label))) + "&all=1");
    }

    private static boolean isTask(JsonView listed) {
        return listed.has("Labels", "com.docker.swarm.task.id");
    }

    /** Prints the plan and, unless this is a dry run, carries it out. */
    public void run(boolean dryRun, AdoptionHosts.Confirmation confirmation) throws IOException {
        try (AdoptionLock lock = new AdoptionLock(shell)) {
            ProjectConversionJournal journal = ProjectConversionJournal.read(shell, name);
            if (journal != null) {
                progress.note("The conversion of project " + name + " was interrupted, and this command continues it.");
                if (dryRun) {
                    return;
                }
                confirmation.require();
                if (resume(journal, lock)) {
                    return;
                }
            }
            ProjectConversionPlan plan = ProjectConversionPlan.make(name, site);
            print(plan.findings());
            plan.requireNoBlocker();
            if (dryRun) {
                progress.note("Nothing blocks the conversion. Nothing was changed.");
                return;
            }
            progress.note("The app restarts once. Its containers and their logs are removed when the stack responds.");
            confirmation.require();
            attempt(begin(plan), lock);
        }
    }

    /** Returns to the containers after an interruption. */
    public void undo(boolean dryRun, AdoptionHosts.Confirmation confirmation) throws IOException {
        try (var _ = new AdoptionLock(shell)) {
            ProjectConversionJournal journal = ProjectConversionJournal.read(shell, name);
            if (journal == null) {
                progress.note("No conversion has changed project " + name + "; there is nothing to undo.");
                return;
            }
            String use = journal.phase() == Phase.ACCEPTED ? "it has passed the check" : laterUse(journal);
            if (!use.isEmpty()) {
                throw new IOException("failed to remove stack " + name + ", because " + use + "; finish with "
                        + command() + ", and then run: " + leaveCommand());
            }
            progress.note("The containers of project " + name + " continue as they ran, with the current data.");
            if (!dryRun) {
                confirmation.require();
                rollBack(journal);
            }
        }
    }

    private void print(List<Finding> findings) {
        progress.section("Project " + name + " on " + site.name(), site.name(), findings);
    }

    /** Plans again, because the question may have been open for long. */
    private ProjectConversionJournal begin(ProjectConversionPlan confirmed) throws IOException {
        ProjectConversionPlan plan = ProjectConversionPlan.make(name, site);
        if (!plan.project().containerIds().equals(confirmed.project().containerIds())) {
            throw new IOException("project " + name + " has changed since the plan; run the command again");
        }
        plan.findings().stream()
                .filter(finding -> finding.severity() == Finding.Severity.CRITICAL)
                .forEach(progress::finding);
        plan.requireNoBlocker();
        progress.status(name, "recording which ports respond");
        List<AppProbe> responding = AppCheck.respondingPorts(
                shell, plan.project().alone(), site.swarm().address());
        return ProjectConversionJournal.begin(
                        plan.project(), plan.stacks(), responding, ClosedPortCheck.closed(shell, responding, progress))
                .store(shell, Phase.SWITCHING);
    }

    /** Returns false if the project runs under Compose again, and needs a new plan. */
    private boolean resume(ProjectConversionJournal journal, AdoptionLock lock) throws IOException {
        String use = laterUse(journal);
        if (!use.isEmpty()) {
            progress.note("warning: stack " + name + " stays as it is, because " + use + "; check it with skep status");
        }
        if (journal.phase() == Phase.ACCEPTED || !use.isEmpty()) {
            accept(journal, use.isEmpty());
        } else if (journal.phase() == Phase.SWITCHING
                && journal.project().containerIds().containsAll(containerIds(engine, name))) {
            attempt(journal, lock);
        } else {
            rollBack(journal);
            return false;
        }
        return true;
    }

    /** Returns why the containers could start on data that is outdated or too new for them, or an empty string. */
    private String laterUse(ProjectConversionJournal journal) throws IOException {
        List<JsonView> tasks = site.manager()
                .list("/tasks" + ApiRequest.filters(Map.of("label", List.of(StackLabels.NAMESPACE + "=" + name))));
        if (tasks.stream()
                .map(task -> task.text("NodeID"))
                .anyMatch(node -> !node.isEmpty() && !node.equals(site.swarm().nodeId()))) {
            return "it has run on another node since the interruption";
        }
        List<String> images = journal.project().containers().stream()
                .map(container -> container.text("Image"))
                .toList();
        return taskContainers().stream().allMatch(container -> images.contains(container.text("ImageID")))
                ? ""
                : "it has got another image since the interruption";
    }

    private List<JsonView> taskContainers() throws IOException {
        return withLabel(engine, StackLabels.NAMESPACE + "=" + name).stream()
                .filter(ProjectConversion::isTask)
                .toList();
    }

    private void attempt(ProjectConversionJournal journal, AdoptionLock lock) throws IOException {
        try {
            switchOver(journal);
            progress.status(name, "waiting for the stack to respond");
            check(journal, journal.stacks()::successor);
            ClosedPortCheck.requireClosed(shell, journal.closedPorts());
        } catch (IOException | RuntimeException e) {
            // Even a bug must not leave the app down.
            progress.note("error: " + (e instanceof IOException ? e.getMessage() : e.toString()));
            try {
                lock.require();
            } catch (IOException lost) {
                throw unfinished(lost);
            }
            rollBack(journal);
            throw new IOException(
                    "the conversion of project " + name + " failed and was undone; see the error above", e);
        }
        accept(journal, true);
    }

    private void switchOver(ProjectConversionJournal journal) throws IOException {
        ConvertedProject project = journal.project();
        progress.status(name, "stopping its containers");
        for (JsonView container : project.containers().reversed()) {
            // After a reboot, it would run beside the stack.
            setRestartPolicy(container, Map.of("Name", "no"));
            send(container, ApiRequest.of("POST", path(container, "stop")).withTimeout(STOP_TIMEOUT));
        }
        volumes(journal).take();
        ConvertedNetworks.create(
                project.docker(), engine, site.manager(), site.swarm().nodeId(), journal.ipv6Nat());
        progress.status(name, "starting the stack");
        HostTasks.await(REPORT_TIMEOUT, () -> {
            run(StackAdoption::deploy, journal);
            return "";
        });
    }

    private void check(ProjectConversionJournal journal, BiFunction<JsonView, List<JsonView>, JsonView> successors)
            throws IOException {
        new AppCheck(shell, journal.project().alone(), journal.ports(), engine, successors).await(timeout);
    }

    /** @param asPlanned false if the stack has changed since, which the planned services would revert */
    private void accept(ProjectConversionJournal checked, boolean asPlanned) throws IOException {
        try {
            ProjectConversionJournal journal = checked.store(shell, Phase.ACCEPTED);
            progress.status(name, "removing its containers");
            if (asPlanned) {
                run(StackAdoption::finish, journal);
            }
            for (JsonView container : journal.project().containers().reversed()) {
                engine.deleteIfExists("/containers/" + container.text("Id"));
            }
            try {
                volumes(journal).removeOldNames();
            } catch (ApiStatusException e) {
                progress.note("warning: failed to remove an emptied volume: " + e.getMessage());
            }
            journal.delete(shell);
        } catch (IOException e) {
            throw unfinished(e);
        }
        progress.status(name, "runs as a stack");
        progress.note(
                "Use skep compose in place of docker compose. To make it a project again, run: " + leaveCommand());
    }

    private void rollBack(ProjectConversionJournal failed) throws IOException {
        try {
            ProjectConversionJournal journal = failed.store(shell, Phase.UNDOING);
            progress.status(name, "returning to its containers");
            removeStack(journal);
            volumes(journal).giveBack();
            BridgeNetworks.restore(engine, journal.project().networks());
            boolean unchanged = journal.project().containerIds().equals(Set.copyOf(containerIds(engine, name)));
            startContainers(journal.project());
            try {
                volumes(journal).removeNewNames(site.manager());
            } catch (ApiStatusException e) {
                progress.note("warning: failed to remove an emptied volume: " + e.getMessage());
            }
            journal.delete(shell);
            if (unchanged) {
                awaitContainers(journal);
            } else {
                progress.note("warning: containers of project " + name
                        + " were replaced or removed meanwhile; check it with Docker Compose");
            }
        } catch (IOException e) {
            throw new IOException(
                    "failed to return to the containers of project " + name + ": " + e.getMessage()
                            + "\nThe app may be down. To continue, run: " + command() + " --undo",
                    e);
        }
    }

    private void removeStack(ProjectConversionJournal journal) throws IOException {
        DockerSnapshot docker = journal.project().docker();
        HostTasks.await(timeout, () -> {
            journal.stacks().remove(site.manager());
            if (!taskContainers().isEmpty()) {
                return "the tasks of the stack have not stopped";
            }
            ConvertedNetworks.remove(site.manager(), docker);
            return engine.list("/networks").stream()
                    .filter(network -> NetworkMapping.isAdoptedFrom(docker, network))
                    .map(network -> "network " + network.text("Name") + " is still in use")
                    .findFirst()
                    .orElse("");
        });
    }

    private void startContainers(ConvertedProject project) throws IOException {
        for (JsonView container : project.containers()) {
            setRestartPolicy(container, container.fields("HostConfig", "RestartPolicy"));
            if (DockerSnapshot.isRunning(container)) {
                // The node releases the stack's name and ports a moment after its tasks.
                HostTasks.await(REPORT_TIMEOUT, () -> {
                    send(container, ApiRequest.of("POST", path(container, "start")));
                    return "";
                });
            }
        }
    }

    private void awaitContainers(ProjectConversionJournal journal) {
        try {
            check(
                    journal,
                    (container, running) -> running.stream()
                            .filter(each -> each.text("Id").equals(container.text("Id")))
                            .findFirst()
                            .orElse(JsonView.EMPTY));
            progress.status(name, "runs under Docker Compose as before");
        } catch (IOException e) {
            progress.note("warning: the containers were started again, but " + e.getMessage());
        }
    }

    private void setRestartPolicy(JsonView container, Map<String, ? extends @Nullable Object> policy)
            throws IOException {
        send(container, ApiRequest.post(path(container, "update"), Map.of("RestartPolicy", policy)));
    }

    /** Accepts a container that is already in the wanted state, or that its owner has removed. */
    private void send(JsonView container, ApiRequest request) throws IOException {
        try {
            engine.send(request);
        } catch (ApiStatusException e) {
            boolean removed = e.status() == NOT_FOUND
                    && !engine.find(path(container, "json")).has();
            if (e.status() != NOT_MODIFIED && !removed) {
                throw e;
            }
        }
    }

    private static String path(JsonView container, String operation) {
        return "/containers/" + container.text("Id") + "/" + operation;
    }

    private ConvertedVolumes volumes(ProjectConversionJournal journal) throws IOException {
        return new ConvertedVolumes(site.host(), journal.project().docker(), journal.stacks());
    }

    private void run(ConvertedStacks.Step step, ProjectConversionJournal journal) throws IOException {
        var node = new StackAdoption.Site(site.swarm().nodeId(), engine, this::login, timeout, clock);
        journal.stacks().run(step, site.manager(), node, progress);
    }

    /** As in {@code skep compose up}. The node has the image, so only other nodes need the login. */
    private String login(String image) {
        try {
            return logins.headerFor(image);
        } catch (IOException e) {
            progress.note("warning: continuing without a login for " + image + ": " + e.getMessage());
            return "";
        }
    }

    private IOException unfinished(IOException cause) {
        return new IOException(
                "the conversion of project " + name + " is not finished: " + cause.getMessage() + "\nTo continue, run: "
                        + command(),
                cause);
    }

    private String command() {
        return "skep cluster adopt --project " + ShellWords.quote(name);
    }

    private String leaveCommand() {
        return "skep cluster leave --stack " + ShellWords.quote(name);
    }
}
