package io.skep.provision.adopt;

import io.skep.apitypes.finding.Finding;
import io.skep.common.adopt.AdoptionStage;
import io.skep.common.json.JsonView;
import io.skep.provision.adopt.AdoptionHosts.Confirmation;
import io.skep.provision.adopt.AdoptionJournal.FormerNode;
import io.skep.provision.adopt.AdoptionJournal.Phase;
import io.skep.provision.apply.HostTasks;
import io.skep.provision.release.PackageSupply;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Replaces Docker with Skep on the managers of a running swarm, one at a time.
 *
 * <p>All managers but the leader are demoted, and Skep takes over the leader's Raft log. The others then get Skep as
 * workers and are promoted again. Every step checks what is already done, so a second run finishes an interrupted one.
 */
public final class Adoption {
    private final AdoptionHosts hosts;
    private final PackageSupply packages;
    private final Duration timeout;

    /** Creates an adoption. The timeout applies to each wait for a node or its tasks. */
    public Adoption(AdoptionHosts hosts, PackageSupply packages, Duration timeout) {
        this.hosts = hosts;
        this.packages = packages;
        this.timeout = timeout;
    }

    /** Checks the swarm and, unless this is a dry run, adopts it. */
    public void run(boolean dryRun, Confirmation confirmation) throws IOException {
        AdoptionJournal journal = hosts.journal();
        if (journal == null) {
            check(dryRun);
            if (dryRun) {
                hosts.note("The swarm can be adopted. Nothing was changed.");
                return;
            }
            confirmation.require();
            journal = prepare();
        } else if (journal.wasIn(Phase.ADOPTED)) {
            hosts.note("The swarm is already adopted.");
            return;
        } else if (journal.wasIn(Phase.UNDOING)) {
            throw new IOException("an undo was interrupted; finish it with --undo first");
        } else if (dryRun) {
            hosts.all().forEach(host -> hosts.status(host, host.stage().text()));
            hosts.note("An adoption was interrupted. Run it again to finish it, or return to Docker with --undo.");
            return;
        } else {
            hosts.step(hosts.all(), "resume", "resuming");
        }
        try {
            convertAll(journal);
        } catch (IOException e) {
            throw new IOException(
                    e.getMessage() + "\nThe adoption is not finished, and paused nodes get no new tasks."
                            + " Run it again, or return to Docker with --undo.",
                    e);
        }
        hosts.note("The swarm is adopted. Docker stays installed on the managers, stopped and with all its data.");
    }

    private void check(boolean dryRun) throws IOException {
        hosts.forEach(hosts.all(), host -> {
            JsonView swarm = host.querySwarm();
            if (swarm.text("LocalNodeState").equals("locked")) {
                throw new IOException("Docker is locked; run \"docker swarm unlock\" there");
            }
            if (!swarm.flag("ControlAvailable")) {
                throw new IOException("not a swarm manager; name only the managers");
            }
        });
        Map<String, String> managers = new HashMap<>();
        for (JsonView node : hosts.all().getFirst().api().get("/nodes").list()) {
            if (node.text("Spec", "Role").equals("manager")) {
                if (AdoptedSwarm.runsSkep(node)) {
                    throw new IOException("the managers of this swarm already run Skep");
                }
                managers.put(node.text("ID"), node.text("Description", "Hostname"));
            }
        }
        hosts.requireManagers(managers);
        Map<AdoptionHost, List<Finding>> findings = new ConcurrentHashMap<>();
        hosts.forEach(hosts.all(), host -> {
            hosts.status(host, "checking");
            findings.put(host, host.check(packages, !dryRun));
        });
        hosts.print(findings);
        hosts.note("On each manager in turn, the containers stop, the volumes are copied and the tasks start again."
                + " Containers on workers keep running.");
    }

    private AdoptionJournal prepare() throws IOException {
        hosts.forEach(hosts.all(), host -> {
            hosts.status(host, "installing Skep");
            host.install();
        });
        hosts.step(hosts.all(), "prepare", "copying settings and images");
        // With the leader as the first manager, the demotions cause no election.
        AdoptionHost first = hosts.all().getFirst();
        for (AdoptionHost host : hosts.all()) {
            if (host.api().get("/nodes/" + host.nodeId()).flag("ManagerStatus", "Leader")) {
                first = host;
            }
        }
        AdoptionJournal.begin(first);
        return Objects.requireNonNull(hosts.journal());
    }

    private void convertAll(AdoptionJournal journal) throws IOException {
        AdoptionHost first = journal.first();
        AdoptedSwarm swarm = new AdoptedSwarm(first.api());
        List<AdoptionHost> order = new ArrayList<>(List.of(first));
        order.addAll(hosts.others(journal));
        // Hosts are converted in order, so resume at the last one that was started.
        int start = order.size() - 1;
        while (start > 0 && !order.get(start).isPastDocker()) {
            start--;
        }
        for (AdoptionHost host : order.subList(start, order.size())) {
            FormerNode node = journal.node(host.nodeId());
            if (host != first || first.stage() != AdoptionStage.CONVERTING) {
                hosts.status(host, "pausing the nodes");
                // After a restart, the manager may still be electing itself.
                HostTasks.await(timeout, () -> {
                    swarm.pauseAllExcept(host.stage() == AdoptionStage.CONVERTED ? node.id() : "");
                    return "";
                });
            }
            if (!first.isPastDocker() && order.size() > 1) {
                hosts.status(host, "demoting the other managers");
                swarm.demoteAllExcept(node.id(), timeout);
                // If dockerd still has a manager certificate when its leader is replaced, it never gets a new
                // certificate.
                hosts.step(hosts.others(journal), "await-demotion", "waiting for its worker certificate");
            }
            if (!host.isPastDocker()) {
                hosts.forEach(List.of(host), _ -> new AttachedContainers(host).suspend());
            }
            hosts.step(List.of(host), host == first ? "convert-manager" : "convert-worker", "replacing Docker");
            hosts.status(host, "starting its tasks");
            swarm.awaitReady(node.id(), true, timeout);
            swarm.activate(node);
            swarm.awaitTasks(node, host.api(), timeout);
            if (host == first) {
                hosts.status(host, "waiting for the workers");
                swarm.awaitWorkers(journal, timeout);
            } else {
                hosts.status(host, "promoting");
                swarm.promote(host, timeout);
            }
            hosts.status(host, "Skep manager");
        }
        swarm.restoreAvailability(journal);
        journal.enter(Phase.ADOPTED);
    }
}
