package io.skep.provision.adopt;

import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.volume.ReplicationDetails;
import io.skep.apitypes.volume.VolumeDetails;
import io.skep.apitypes.volume.VolumeRoutes;
import io.skep.common.adopt.AdoptionStage;
import io.skep.provision.adopt.AdoptionHosts.Confirmation;
import io.skep.provision.adopt.AdoptionJournal.Phase;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * Returns an adopted swarm to Docker, from any point of the adoption. Docker's first manager starts on its own Raft
 * log, in which all nodes are paused and it is the only manager. A second run finishes an interrupted one.
 */
public final class AdoptionUndo {
    private static final String CONSEQUENCES = """
            Docker continues with the swarm as it was when the adoption stopped it:
            - Changes to services, secrets, configs, networks and nodes since then are not carried back.
            - Its services run the images of that time on the current data. If an update has migrated data since, use skep cluster leave instead.
            - Containers on the managers restart. Those on workers keep running, unless they are newer than the adoption.""";

    private final AdoptionHosts hosts;
    private final Duration timeout;

    /** Creates an undo. The timeout applies to each wait for a node or its tasks. */
    public AdoptionUndo(AdoptionHosts hosts, Duration timeout) {
        this.hosts = hosts;
        this.timeout = timeout;
    }

    /** Checks that Docker can be restored and, unless this is a dry run, restores it. */
    public void run(boolean dryRun, Confirmation confirmation) throws IOException {
        AdoptionJournal journal = hosts.journal();
        if (journal == null) {
            hosts.note("No adoption has changed this swarm; there is nothing to undo.");
            return;
        }
        AdoptionHost first = journal.first();
        hosts.forEach(List.of(first), host -> hosts.print(Map.of(host, host.run("check-undo"))));
        if (first.stage() == AdoptionStage.CONVERTED) {
            requireVolumesInPlace(first);
        }
        if (first.isPastDocker()) {
            hosts.note(CONSEQUENCES);
        }
        if (dryRun) {
            hosts.note("The adoption can be undone. Nothing was changed.");
            return;
        }
        confirmation.require();
        journal.enter(Phase.UNDOING);
        try {
            stopSkep(journal);
            startDocker(journal);
        } catch (IOException e) {
            throw new IOException(e.getMessage() + "\nThe undo is not finished. Run it again.", e);
        }
        journal.delete();
        hosts.note("Docker manages the swarm again.");
    }

    /** Docker would start a service on the old data that a move has left, and cannot read a replica. */
    private void requireVolumesInPlace(AdoptionHost first) throws IOException {
        List<VolumeDetails> volumes;
        try {
            volumes = first.api().call(VolumeRoutes.LIST.at()).volumes();
        } catch (IOException _) {
            // An undo must also work when Skep is broken.
            return;
        }
        List<String> fixes = new ArrayList<>();
        for (VolumeDetails volume : volumes) {
            ReplicationDetails replication = volume.replication();
            if (replication != null
                    && replication.method() == ReplicationDetails.Method.SYNC
                    && replication.state() != ReplicationDetails.State.OFF) {
                fixes.add("volume " + volume.name() + " is replicated; run: skep volume replicate --undo "
                        + volume.name());
            }
            volume.copies().stream()
                    .filter(copy -> copy.status() == VolumeDetails.CopyStatus.STALE
                            && !volume.ownerId().isEmpty())
                    .forEach(copy -> fixes.add("node " + copy.node() + " has old data of volume " + volume.name()
                            + "; if Docker had it there, run \"skep volume move " + volume.name() + " --to "
                            + copy.node()
                            + "\", and remove the old data that is left with skep volume rm --node"));
        }
        if (!fixes.isEmpty()) {
            throw new IOException("Docker would not get the current data:\n  " + String.join("\n  ", fixes));
        }
    }

    private void stopSkep(AdoptionJournal journal) throws IOException {
        AdoptionHost first = journal.first();
        if (first.stage() == AdoptionStage.CONVERTED) {
            // Pause and demote first, or Skep would move the managers' tasks to the workers, and workers would waste
            // time on managers that are gone. This is best effort, because an undo must also work when Skep is broken.
            try {
                hosts.step(hosts.all(), "resume", "resuming");
                hosts.status(first, "pausing the nodes and demoting the other managers");
                AdoptedSwarm skep = new AdoptedSwarm(first.api());
                skep.pauseAllExcept("");
                skep.demoteAllExcept(first.nodeId(), timeout);
            } catch (IOException e) {
                hosts.warn(
                        FindingCode.ADOPTION_UNDO_STEP_FAILED, "going on without Skep's managers: " + e.getMessage());
            }
        }
        hosts.step(hosts.others(journal), "stop-skep", "stopping Skep");
        hosts.step(List.of(first), "stop-skep", "stopping Skep");
    }

    private void startDocker(AdoptionJournal journal) throws IOException {
        AdoptionHost first = journal.first();
        List<AdoptionHost> others = hosts.others(journal);
        AdoptedSwarm swarm = new AdoptedSwarm(first.api());
        hosts.step(List.of(first), "start-docker", "starting Docker");
        swarm.awaitReady(first.nodeId(), false, timeout);
        if (others.stream().anyMatch(AdoptionHost::isPastDocker)) {
            swarm.keepServicesWithTheirData(journal);
        }
        startTasks(journal, swarm, List.of(first));
        hosts.step(others, "start-docker", "starting Docker");
        for (AdoptionHost host : others) {
            swarm.awaitReady(host.nodeId(), false, timeout);
        }
        startTasks(journal, swarm, others);
        swarm.releaseServices();
        for (AdoptionHost host : others) {
            hosts.status(host, "promoting");
            swarm.promote(host, timeout);
        }
        swarm.restoreAvailability(journal);
        warnIfFails(() -> swarm.awaitWorkers(journal, timeout));
        hosts.all().forEach(host -> hosts.status(host, "Docker manager"));
    }

    private void startTasks(AdoptionJournal journal, AdoptedSwarm swarm, List<AdoptionHost> managers)
            throws IOException {
        for (AdoptionHost host : managers) {
            hosts.status(host, "starting its tasks");
            swarm.activate(journal.node(host.nodeId()));
        }
        for (AdoptionHost host : managers) {
            warnIfFails(() -> swarm.awaitTasks(journal.node(host.nodeId()), host.api(), timeout));
        }
        hosts.forEach(
                managers,
                host -> new AttachedContainers(host)
                        .resume(text -> hosts.warn(FindingCode.ADOPTION_UNDO_STEP_FAILED, text)));
    }

    private interface Wait {
        void run() throws IOException;
    }

    /** An undo is irreversible, so a service or worker that does not recover causes only a warning. */
    private void warnIfFails(Wait wait) {
        try {
            wait.run();
        } catch (IOException e) {
            hosts.warn(FindingCode.ADOPTION_UNDO_STEP_FAILED, String.valueOf(e.getMessage()));
        }
    }
}
