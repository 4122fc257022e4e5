package io.skep.provision.adopt;

import io.skep.apitypes.finding.AdoptionFindings;
import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.common.json.JsonView;
import io.skep.http.ApiClient;
import io.skep.provision.adopt.ComposeJournal.Phase;
import io.skep.provision.apply.HostTasks;
import io.skep.provision.apply.NodeAdmission;
import io.skep.provision.apply.ProvisionProgress;
import io.skep.provision.host.SwarmFacts;
import io.skep.provision.inventory.InventoryHost;
import io.skep.provision.plan.ClusterPlan;
import io.skep.provision.plan.HostStep;
import io.skep.provision.release.PackageSupply;
import java.io.IOException;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/**
 * Replaces Docker with Skep on Compose hosts, one at a time. The apps restart once: all that is slow happens before
 * they stop, or after they respond again. A second run continues from each host's {@link ComposeJournal}.
 */
public final class ComposeHostsAdoption {
    /** What the command does for an adoption. */
    public interface Caller {
        /** Throws unless the user confirms the plan. */
        void confirm() throws IOException;

        /** Returns whether to undo an adoption that has failed. */
        boolean wantsUndo() throws IOException;

        /** Applies the cluster file. */
        void apply() throws IOException;
    }

    /** The command's options. The timeout applies to each wait for a node or its apps. */
    public record Choices(boolean dryRun, boolean allowsNewerDocker, Duration timeout) {}

    private final AdoptionInventory inventory;
    private final boolean dryRun;
    private final NodeAdmission admission;
    private final List<WorkloadAdopter> adopters;
    private final Caller caller;
    private final ProvisionProgress progress;
    private final Duration timeout;
    private final AdoptionReview review;
    private final AdoptionRollback rollback;

    public ComposeHostsAdoption(
            AdoptionInventory inventory,
            NodeAdmission admission,
            List<WorkloadAdopter> adopters,
            Caller caller,
            ProvisionProgress progress,
            Choices choices) {
        this.dryRun = choices.dryRun();
        this.inventory = inventory;
        this.admission = admission;
        this.adopters = adopters;
        this.caller = caller;
        this.progress = progress;
        this.timeout = choices.timeout();
        this.review = new AdoptionReview(inventory, admission, adopters, progress, choices);
        this.rollback = new AdoptionRollback(admission, adopters, progress, timeout);
    }

    /** Prints the plan and, unless this is a dry run, carries it out. */
    public void run(PackageSupply packages) throws IOException {
        for (ComposeHost host : inventory.hosts()) {
            if (host.wasInterrupted() || host.isUndoing() || host.journal().phase() == Phase.ACCEPTED) {
                if (dryRun) {
                    progress.note("The adoption of " + host.name() + " was interrupted. " + advice(host));
                    return;
                }
                resume(host);
            }
        }
        List<ComposeHost> remaining =
                inventory.hosts().stream().filter(host -> !host.isAdopted()).toList();
        if (!remaining.isEmpty()) {
            ClusterPlan plan = review.run(remaining, packages);
            if (dryRun) {
                progress.note("Nothing blocks the adoption. Nothing was changed.");
                return;
            }
            progress.note(
                    "The apps keep running while Skep is installed and gets their images, and then restart once. --dry-run also lists what stays as it is.");
            caller.confirm();
            for (ComposeHost host : remaining) {
                attempt(host, _ -> prepareAndSwitch(host, plan));
            }
        }
        finish();
    }

    /** Undoes the adoptions that have not been accepted. */
    public void undo() throws IOException {
        for (ComposeHost host : inventory.hosts().reversed()) {
            if (host.journal().phase() == Phase.NONE) {
                progress.note("No adoption has changed " + host.name() + "; there is nothing to undo.");
                continue;
            }
            admission.observe();
            String use = host.wasInterrupted() ? rollback.laterUse(host) : "";
            if (!use.isEmpty()) {
                throw new IOException("failed to undo the adoption of " + host.name() + ", because " + use
                        + " since; finish it without --undo, and then run skep cluster leave");
            }
            progress.note("Docker's containers on " + host.name() + " continue as they ran, with the current data.");
            if (dryRun) {
                progress.note("The adoption can be undone. Nothing was changed.");
            } else {
                caller.confirm();
                rollBack(host);
            }
        }
    }

    private void resume(ComposeHost host) throws IOException {
        progress.status(host.name(), "resuming");
        if (host.isAdopted()) {
            accept(host);
            return;
        }
        admission.observe();
        if (host.isUndoing()) {
            rollBack(host);
            return;
        }
        if (!host.journal().ticket().joins() && admission.hasOtherMembers(inventory.entryOf(host))) {
            throw new IOException(host.name() + " was creating a cluster of its own, but " + inventory.file()
                    + " has another; name a new file with -f");
        }
        inventory.requireWritable();
        String use = rollback.laterUse(host);
        if (use.isEmpty()) {
            attempt(host, _ -> switchEngines(host, Map.of(), host.logins()));
        } else {
            progress.note("warning: the apps of " + host.name() + " stay as they are, because " + use
                    + " since the interruption; check them with skep status");
            accept(host);
        }
    }

    private void attempt(ComposeHost host, HostTasks.Work<ComposeHost> steps) throws IOException {
        try {
            steps.run(host);
            progress.status(host.name(), "waiting for the apps to respond");
            new AppCheck(
                            host,
                            host.journal(),
                            host.skep().api(),
                            (container, running) -> successor(host, container, running))
                    .await(timeout);
            checkClosedPorts(host);
            progress.status(host.name(), "all apps respond as before");
        } catch (IOException | RuntimeException e) {
            // Even a bug must not leave the apps down.
            progress.note("error: " + host.name() + ": " + (e instanceof IOException ? e.getMessage() : e.toString()));
            if (caller.wantsUndo()) {
                rollBack(host);
                throw new IOException(
                        "the adoption of " + host.name() + " failed and was undone; see the error above"
                                + (inventory.hosts().stream().anyMatch(ComposeHost::isAdopted)
                                        ? ". The hosts before it stay adopted; complete their setup with skep cluster apply"
                                        : ""),
                        e);
            }
            if (host.journal().phase() != Phase.CHECKING) {
                throw new IOException("the adoption of " + host.name() + " is not finished. " + advice(host), e);
            }
            progress.note(
                    "warning: " + host.name() + " stays with Skep; skep status explains what is wrong with its apps");
        }
        accept(host);
    }

    /** For stacks it is a warning, as is the plan's list of the firewall rules that no longer match. */
    private void checkClosedPorts(ComposeHost host) throws IOException {
        List<AppProbe> opened = ClosedPortCheck.opened(host, host.journal().closedPorts());
        if (opened.isEmpty()) {
            return;
        }
        String text = "other hosts can now reach what was closed to them: "
                + opened.stream().map(ClosedPortCheck::describe).collect(Collectors.joining(", "))
                + "; filter these ports in the chain DOCKER-USER, or publish them on 127.0.0.1";
        if (keepsCompose()) {
            throw new IOException(text);
        }
        progress.finding(AdoptionFindings.warning(FindingCode.ADOPTION_NETWORK_DIFFERS, text));
    }

    private boolean keepsCompose() {
        return adopters.stream().anyMatch(KeptComposeAdopter.class::isInstance);
    }

    private void prepareAndSwitch(ComposeHost host, ClusterPlan cluster) throws IOException {
        InventoryHost entry = inventory.entryOf(host);
        ComposeJournal journal = ComposeJournal.begin(inventory.inventory().name(), entry.role());
        progress.status(host.name(), "installing Skep");
        if (host.journal().phase() == Phase.NONE) {
            host.store(journal.in(Phase.INSTALLING));
        }
        admission.install(cluster, entry);
        progress.status(host.name(), "copying settings and images");
        host.store(journal.in(Phase.PREPARING));
        step(
                host,
                "compose-prepare",
                review.planOf(host).request(!NodeAdmission.of(cluster, entry).has(HostStep.INIT)));
        progress.status(host.name(), "configuring Skep");
        NodeAdmission.Ticket ticket = admission.configure(entry);
        Map<String, String> logins = host.logins();
        progress.status(host.name(), "recording which apps respond");
        ComposeHostPlan plan = review.renew(host);
        List<AppProbe> responding = AppCheck.respondingPorts(host, plan.docker(), ticket.address());
        host.store(journal.switching(plan, ticket, responding, ClosedPortCheck.closed(host, responding, progress)));
        switchEngines(host, plan.request(ticket.joins()), logins);
    }

    /** The apps are down during this method. */
    private void switchEngines(ComposeHost host, Map<String, ?> request, Map<String, String> logins)
            throws IOException {
        ComposeJournal journal = host.journal();
        progress.status(host.name(), "replacing Docker");
        step(host, "compose-switch", request);

        progress.status(host.name(), journal.ticket().joins() ? "joining the cluster" : "creating the cluster");
        ApiClient engine = host.skep().api();
        ApiClient manager = admission.enter(engine, journal.ticket());
        var target = new WorkloadAdopter.Target(
                host.name(),
                host.shell(),
                journal.docker(),
                engine,
                manager,
                SwarmFacts.read(engine).nodeId(),
                timeout,
                progress,
                logins);
        progress.status(host.name(), "creating the networks");
        for (WorkloadAdopter adopter : adopters) {
            adopter.prepare(target, journal.saved(adopter));
        }
        progress.status(host.name(), "starting the apps");
        Collection<String> failures = HostTasks.parallel(
                        adopters, adopter -> adopter.start(target, journal.saved(adopter)))
                .values();
        if (!failures.isEmpty()) {
            throw new IOException(String.join("\n", failures));
        }
        for (WorkloadAdopter adopter : adopters) {
            adopter.finish(target, journal.saved(adopter));
        }
        host.store(journal.in(Phase.CHECKING));
    }

    private JsonView successor(ComposeHost host, JsonView container, List<JsonView> running) {
        return adopters.stream()
                .map(adopter ->
                        adopter.successor(container, running, host.journal().saved(adopter)))
                .filter(found -> found.has("Id"))
                .findFirst()
                .orElse(JsonView.EMPTY);
    }

    private void accept(ComposeHost host) throws IOException {
        progress.status(host.name(), "adding it to " + inventory.file());
        host.store(host.journal().accepted());
        inventory.write(host);
        step(host, "compose-finish", Map.of());
    }

    private void finish() throws IOException {
        progress.status("cluster", "completing the setup");
        try {
            caller.apply();
        } catch (IOException e) {
            throw new IOException(
                    e.getMessage()
                            + "\nThe apps run under Skep, but the cluster's setup is not complete. Fix that, and run skep cluster apply.",
                    e);
        }
        for (ComposeHost host : inventory.hosts()) {
            host.store(host.journal().in(Phase.FINISHED));
            progress.note(host.name() + " is adopted.");
        }
        progress.note((keepsCompose()
                        ? "See the apps with skep app ls, and keep using Docker Compose."
                        : "See the apps with skep status, and use skep compose in place of docker compose.")
                + " To return to Docker at any time, run skep cluster leave.");
    }

    private void rollBack(ComposeHost host) throws IOException {
        try {
            rollback.run(host);
        } catch (IOException e) {
            throw new IOException(
                    "failed to return " + host.name() + " to Docker: " + e.getMessage() + "\nIts apps may be down. "
                            + advice(host),
                    e);
        }
        progress.status(host.name(), "runs Docker as before; Skep stays installed and is disabled");
    }

    private void step(ComposeHost host, String step, Map<String, ?> request) throws IOException {
        List<Finding> findings = host.step(step, request);
        findings.forEach(progress::finding);
        AdoptionReview.requireNoBlocker(findings);
    }

    private static String advice(ComposeHost host) {
        return "Continue with skep cluster adopt " + host.name() + ", or add --undo to return to Docker.";
    }
}
