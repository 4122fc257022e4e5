package io.skep.provision.adopt;

import io.skep.apitypes.finding.Finding;
import io.skep.common.json.JsonView;
import io.skep.http.ApiClient;
import io.skep.provision.adopt.ComposeJournal.Phase;
import io.skep.provision.apply.HostTasks;
import io.skep.provision.apply.NodeAdmission;
import io.skep.provision.apply.ProvisionProgress;
import io.skep.provision.host.SwarmFacts;
import io.skep.provision.inventory.InventoryHost;
import io.skep.provision.plan.ClusterPlan;
import io.skep.provision.release.PackageSupply;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;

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

    private final Caller caller;
    private final ProvisionProgress progress;
    private final Duration timeout;
    private final AdoptionReview review;
    private final AdoptionRollback rollback;

    public ComposeHostsAdoption(
            AdoptionInventory inventory,
            NodeAdmission admission,
            Caller caller,
            ProvisionProgress progress,
            Choices choices) {
        this.dryRun = choices.dryRun();
        this.inventory = inventory;
        this.admission = admission;

        this.caller = caller;
        this.progress = progress;
        this.timeout = choices.timeout();
        this.review = new AdoptionReview(inventory, admission, progress, choices);
        this.rollback = new AdoptionRollback(admission, progress, timeout);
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
                    "The projects stay with Docker Compose. Afterwards, skep cluster adopt --project NAME turns one into a stack.");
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
        if (!use.isEmpty()) {
            progress.note("warning: the apps of " + host.name() + " stay as they are, because " + use
                    + " since the interruption; check them with skep status");
            accept(host);
        } else if (host.journal().stacks() == null) {
            attempt(host, _ -> switchEngines(host, Map.of()));
        } else {
            settleStacks(host);
        }
    }

    /** Keeps the stacks that an interrupted run has all started. Otherwise the host begins again, and keeps Compose. */
    private void settleStacks(ComposeHost host) throws IOException {
        String begun = "An interrupted run has begun to turn the projects of " + host.name() + " into stacks";
        if (host.journal().phase() == Phase.CHECKING) {
            progress.note(begun + ", and has started them; use skep compose for them.");
            attempt(host, _ -> {});
            return;
        }
        String refusal = rollback.refusal(host);
        if (refusal.isEmpty()) {
            progress.note(begun + ". The host first returns to Docker, with the current data.");
            caller.confirm();
            rollBack(host);
        } else {
            progress.note("warning: the stacks of " + host.name() + " stay as they are, and some may be missing;"
                    + " check them with skep status. The host cannot undo the adoption: " + refusal);
            accept(host);
        }
    }

    private void attempt(ComposeHost host, HostTasks.Work<ComposeHost> steps) throws IOException {
        try {
            steps.run(host);
            progress.status(host.name(), "waiting for the apps to respond");
            ConvertedStacks stacks = host.journal().stacks();
            new AppCheck(host, host.journal(), host.skep().api(), (container, running) -> {
                        JsonView task = stacks == null ? JsonView.EMPTY : stacks.successor(container, running);
                        return task.has() ? task : KeptProjects.successor(container, running);
                    })
                    .await(timeout);
            ClosedPortCheck.requireClosed(host.shell(), host.journal().closedPorts());
            progress.status(host.name(), "all apps respond as before");
            keepProbing(host);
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

    /** A failure is no reason to return to Docker. */
    private void keepProbing(ComposeHost host) {
        try {
            ApiClient engine = host.skep().api();
            KeptProjects.keepProbing(
                    admission.enter(engine, host.journal().ticket()),
                    SwarmFacts.read(engine).nodeId(),
                    host.journal().ports());
        } catch (IOException e) {
            progress.note("warning: not all ports of " + host.name() + " are checked from now on: " + e.getMessage()
                    + "; add them with skep app probe");
        }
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
        step(host, "compose-prepare", review.planOf(host).request());
        progress.status(host.name(), "configuring Skep");
        NodeAdmission.Ticket ticket = admission.configure(entry);

        progress.status(host.name(), "recording which apps respond");
        ComposeHostPlan plan = review.renew(host);
        List<AppProbe> responding = AppCheck.respondingPorts(host, plan.docker(), ticket.address());
        host.store(journal.switching(
                plan, ticket, responding, ClosedPortCheck.closed(host.shell(), responding, progress)));
        switchEngines(host, plan.request());
    }

    /** The apps are down during the first step. */
    private void switchEngines(ComposeHost host, Map<String, ?> request) throws IOException {
        ComposeJournal journal = host.journal();
        progress.status(host.name(), "replacing Docker");
        step(host, "compose-switch", request);

        progress.status(host.name(), journal.ticket().joins() ? "joining the cluster" : "creating the cluster");
        ApiClient engine = host.skep().api();
        ApiClient manager = admission.enter(engine, journal.ticket());
        KeptProjects.approve(manager, SwarmFacts.read(engine).nodeId(), timeout);
        host.store(journal.in(Phase.CHECKING));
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
        progress.note("See the apps with skep app ls. To return to Docker at any time, run skep cluster leave.");
        progress.note("Next, back them up, and choose where Skep reports their faults. Use skep dashboard, or:");
        progress.note("  skep backup configure --repository LOCATION");
        progress.note("  skep notify add phone ntfy https://ntfy.sh/RANDOM-TOPIC");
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
