package io.skep.provision.leave;

import io.skep.compose.deploy.StackApi;
import io.skep.http.ApiClient;
import io.skep.http.ApiRequest;
import io.skep.http.BridgeNetworks;
import io.skep.provision.adopt.AdoptionHosts;
import io.skep.provision.apply.ClusterHosts;
import io.skep.provision.apply.DockerContexts;
import io.skep.provision.apply.HostTasks;
import io.skep.provision.apply.NodeDeparture;
import io.skep.provision.apply.ProvisionProgress;
import io.skep.provision.host.HostFacts;
import io.skep.provision.host.LinuxDockerHost;
import io.skep.provision.host.SkepHost;
import io.skep.provision.inventory.InventoryHost;
import io.skep.provision.plan.Observation;
import java.io.IOException;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Runs a departure. All that can fail is done while the stacks still run. Until the switch they are only stopped, so
 * the owner can still start them in the cluster; from then on, the journal has all that the remaining steps need.
 */
public final class ClusterLeave {
    private final ClusterHosts hosts;
    private final LeavingHost host;
    private final HostFacts facts;
    private final NodeDeparture departure;
    private final DockerContexts contexts;
    private final InstantSource clock;
    private final ProvisionProgress progress;
    private final StackApi manager;
    private final ServiceOperations operations;
    private final ClusterWithdrawal withdrawal;

    /** @param file the cluster file, if there is one */
    public ClusterLeave(
            ClusterHosts hosts,
            Observation observed,
            InventoryHost target,
            @Nullable Path file,
            DockerContexts contexts,
            ServiceOperations operations,
            InstantSource clock,
            ProvisionProgress progress)
            throws IOException {
        HostFacts found = observed.hosts().get(target);
        if (found == null) {
            throw new IOException(target.name() + ": " + observed.failed().get(target));
        }
        if (!(hosts.driver(target) instanceof SkepHost skep)) {
            throw new IOException(
                    target.name()
                            + " runs Docker Engine, and stacks return only to a Skep node; to take it out of the cluster, remove it from the cluster file and apply that");
        }
        this.hosts = hosts;
        this.host = new LeavingHost(target.name(), skep);
        this.facts = found;
        this.departure = new NodeDeparture(hosts, observed, target, file, progress);
        this.contexts = contexts;
        this.operations = operations;
        this.clock = clock;
        this.progress = progress;
        this.manager = new StackApi(() -> hosts.manager().api().connect());
        this.withdrawal = new ClusterWithdrawal(manager, operations, clock, progress);
    }

    public void run(LeaveRequest given, boolean dryRun, AdoptionHosts.Confirmation confirmation)
            throws IOException, InterruptedException {
        try (manager) {
            LeaveJournal journal = host.journal();
            boolean committed = journal != null && isCommitted(journal);
            if (journal != null && committed && !journal.request().stacks().equals(given.stacks())) {
                throw new IOException("an earlier command is unfinished; first run: "
                        + journal.request().command(host.name()));
            }
            LeaveRequest request = journal == null ? given : given.resuming(journal.request());
            ComposeProgram compose = ComposeProgram.find(host, !request.isWholeHost());
            LeavePlan plan = committed ? null : plan(compose, request, journal);
            if (committed) {
                progress.note("An interrupted run has begun the change to Docker Compose on " + host.name()
                        + ", which this command finishes.");
            }
            if (dryRun) {
                return;
            }
            confirmation.require();
            Map<String, String> failures;
            try {
                failures = finish(compose, plan == null ? Objects.requireNonNull(journal) : prepare(plan, request));
            } catch (IOException e) {
                throw new IOException(e.getMessage() + "\nTo continue, run: " + request.command(host.name()), e);
            }
            if (!failures.isEmpty()) {
                throw new IOException("Docker Compose has everything, but failed to start "
                        + String.join(", ", failures.keySet()) + "; see above");
            }
        }
    }

    /** Otherwise the stacks may have run again since the journal was written, so it may be outdated. */
    private boolean isCommitted(LeaveJournal journal) throws IOException {
        return switch (journal.stage()) {
            case STOPPING -> false;
            case SWITCHING ->
                journal.request().isWholeHost()
                        ? host.isSwitching() || !facts.isMember()
                        : !withdrawal.hasAll(journal.projects());
            case CREATING, STARTING, FINISHING -> true;
        };
    }

    private LeavePlan plan(ComposeProgram compose, LeaveRequest request, @Nullable LeaveJournal interrupted)
            throws IOException {
        if (facts.nodeId().isEmpty()) {
            throw new IOException(host.name()
                    + (facts.isMember()
                            ? " does not run its node; start skepd there, and unlock it if it is locked"
                            : " is in no Skep cluster"));
        }
        if (hosts.manager().nodes().stream().noneMatch(node -> node.id().equals(facts.nodeId()))) {
            throw new IOException(host.name() + " is not a node of this cluster; name its cluster file with --file");
        }
        LeavePlan plan = new LeavePlan(manager, operations, compose, facts.nodeId(), request, interrupted);
        plan.make(departure).print(host.name(), progress);
        return plan;
    }

    private LeaveJournal prepare(LeavePlan plan, LeaveRequest request) throws IOException, InterruptedException {
        LeaveJournal journal = host.record(plan.journal());
        plan.protections().run(progress);
        for (StackReturn stack : plan.stacks()) {
            stack.gathering().run(text -> progress.status(stack.stack(), text));
        }
        ClusterContents gathered = ClusterContents.read(manager);
        plan.requireNothingStranded(gathered);
        List<ReturnedProject> projects = new ArrayList<>();
        for (StackReturn stack : plan.stacks()) {
            progress.status(stack.stack(), "fetching its images and files");
            projects.add(stack.stage(gathered, text -> progress.status(stack.stack(), text)));
        }
        if (request.isWholeHost() && !plan.endsCluster()) {
            departure.demote(journal.nodeId());
            manager.close();
        }
        withdrawal.takeDown(plan.stacks());
        for (StackReturn stack : plan.stacks()) {
            stack.export(text -> progress.status(stack.stack(), text));
        }
        ClusterContents stopped = ClusterContents.read(manager);
        plan.requireNothingStranded(stopped);
        for (StackReturn stack : plan.stacks()) {
            stack.requireUnchanged(stopped);
        }
        return host.record(
                journal.with(projects, plan.volumes(stopped, projects)).at(LeaveJournal.Stage.SWITCHING));
    }

    /** Returns why projects have not started, by stack. */
    private Map<String, String> finish(ComposeProgram compose, LeaveJournal recorded)
            throws IOException, InterruptedException {
        LeaveJournal journal = recorded;
        boolean whole = journal.request().isWholeHost();
        if (!whole) {
            withdrawal.requireDown(journal.projects());
        }
        if (journal.stage() == LeaveJournal.Stage.SWITCHING) {
            switchOver(journal);
            journal = host.record(journal.at(LeaveJournal.Stage.CREATING));
        }
        Map<String, String> failures = Collections.synchronizedMap(new TreeMap<>());
        try (ApiClient engine = whole
                ? new LinuxDockerHost(host.skep().shell(), clock).api()
                : host.skep().api()) {
            if (journal.stage() == LeaveJournal.Stage.CREATING) {
                journal = host.record(create(compose, engine, journal, failures).at(LeaveJournal.Stage.STARTING));
            }
            start(compose, engine, journal, failures);
        }
        cleanUp(journal, failures.isEmpty());
        for (ReturnedProject project : journal.projects()) {
            String failure = failures.get(project.stack());
            progress.status(
                    project.stack(), "under Docker Compose in " + project.home().directory());
            if (failure != null) {
                progress.note("warning: " + project.stack() + " has not started: " + failure + "\nFix that, and run \""
                        + compose.command() + " up -d\" in " + project.home().directory());
            }
        }
        progress.status(host.name(), whole ? "runs Docker; Skep is disabled, and can be uninstalled" : "stays a node");
        return failures;
    }

    private void switchOver(LeaveJournal journal) throws IOException, InterruptedException {
        if (journal.request().isWholeHost()) {
            progress.status(host.name(), "switching to Docker");
            manager.close();
            host.step("return-switch", journal.handover()).forEach(progress::finding);
            return;
        }
        progress.status(host.name(), "removing the stacks from the cluster");
        for (Map.Entry<String, String> image : journal.images().entrySet()) {
            int colon = image.getKey().lastIndexOf(':');
            host.skep()
                    .api()
                    .send(ApiRequest.of(
                            "POST",
                            "/images/" + image.getValue() + "/tag?repo="
                                    + ApiRequest.encode(image.getKey().substring(0, colon)) + "&tag="
                                    + image.getKey().substring(colon + 1)));
        }
        withdrawal.removeStacks(journal.projects());
    }

    private LeaveJournal create(
            ComposeProgram compose, ApiClient engine, LeaveJournal recorded, Map<String, String> failures)
            throws IOException {
        Set<String> ofCluster = compose.onSkep() ? withdrawal.networks() : Set.of();
        BridgeNetworks.restore(
                engine,
                recorded.networks().stream()
                        .filter(network -> !ofCluster.contains(network.text("Name")))
                        .toList());
        Set<String> shared = new HashSet<>(ofCluster);
        recorded.networks().forEach(network -> shared.add(network.text("Name")));
        LeaveJournal journal = recorded;
        for (ReturnedProject project : recorded.projects()) {
            progress.status(project.stack(), "creating its containers");
            if (project.usesOwnFiles()) {
                String problem = new ProjectLauncher(compose, engine, project).createFromOwnFiles(ofCluster);
                if (problem.isEmpty()) {
                    continue;
                }
                progress.note("warning: " + project.stack() + " runs from " + project.file() + " in "
                        + project.home().directory() + (project.home().shared() ? "" : ", which .env now names")
                        + ", because its own files cannot be used: " + problem);
                journal = host.record(journal.with(project.withWrittenFile()));
            }
            String error =
                    new ProjectLauncher(compose, engine, project.withWrittenFile()).createFromWrittenFile(shared);
            if (!error.isEmpty()) {
                failures.put(project.stack(), error);
            }
        }
        return journal;
    }

    private void start(ComposeProgram compose, ApiClient engine, LeaveJournal journal, Map<String, String> failures)
            throws IOException {
        List<ReturnedProject> left = journal.projects().stream()
                .filter(project -> !failures.containsKey(project.stack()))
                .toList();
        // A project may use the network namespace of another, so it is tried again while others succeed.
        int tried;
        do {
            tried = left.size();
            Map<ReturnedProject, String> interrupted = HostTasks.parallel(left, project -> {
                progress.status(project.stack(), "starting");
                failures.remove(project.stack());
                String error = new ProjectLauncher(compose, engine, project).start(journal.running());
                if (!error.isEmpty()) {
                    failures.put(project.stack(), error);
                }
            });
            if (!interrupted.isEmpty()) {
                throw new IOException(interrupted.values().iterator().next());
            }
            left = left.stream()
                    .filter(project -> failures.containsKey(project.stack()))
                    .toList();
        } while (!left.isEmpty() && left.size() < tried);
    }

    private void cleanUp(LeaveJournal journal, boolean started) throws IOException, InterruptedException {
        progress.status(host.name(), "cleaning up");
        for (ReturnedProject project : journal.projects()) {
            host.call("close_staging", project.home(), Map.of());
        }
        if (journal.request().isWholeHost()) {
            host.step("return-finish", journal.handover()).forEach(progress::finding);
            if (!journal.endsCluster() && journal.stage() != LeaveJournal.Stage.FINISHING) {
                progress.status(host.name(), "leaving the cluster");
                withdrawal.removeStacks(journal.projects());
                withdrawal.removeNode(journal.nodeId(), started);
                host.record(journal.at(LeaveJournal.Stage.FINISHING));
            }
            departure.forget(journal.endsCluster(), contexts);
        } else {
            withdrawal.removeExported(journal.projects());
        }
        host.call("delete_journal", Map.of());
    }
}
