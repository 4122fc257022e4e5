package io.skep.provision.recover;

import io.skep.apitypes.backup.RepositoryAccess;
import io.skep.apitypes.backup.RestoredState;
import io.skep.apitypes.cluster.ImportRoutes;
import io.skep.backup.file.StateBackup;
import io.skep.common.json.JsonView;
import io.skep.http.ApiClient;
import io.skep.http.ApiRequest;
import io.skep.http.ApiStatusException;
import io.skep.wire.ProjectBackup;
import java.io.IOException;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/** The steps of {@code skep recover} on a new machine: first the cluster state of a backup, and then its apps. */
public final class ClusterRecovery {
    private final ApiClient api;
    private final RecoveryConsole console;
    private final RecoveryRequest request;
    private final @Nullable RepositoryAccess repository;
    private final @Nullable RecoveryMachine machine;
    private final RecoveryPlan plan;

    /**
     * @param repository null for a backup from a file
     * @param machine null if the user has installed Skep there, so that it is not configured either
     */
    public ClusterRecovery(
            ApiClient api,
            RecoveryConsole console,
            RecoveryRequest request,
            StateBackup backup,
            @Nullable RepositoryAccess repository,
            @Nullable RecoveryMachine machine)
            throws IOException {
        this.api = api;
        this.console = console;
        this.request = request;
        this.repository = repository;
        this.machine = machine;
        JsonView info = api.get("/info");
        this.plan = new RecoveryPlan(backup, info.text("Name"), info.text("Swarm", "NodeID"), request);
    }

    public RecoverySummary summary() {
        return plan.summary();
    }

    /** Returns a restore that changes nothing. */
    public ClusterRestore dryRun() throws IOException {
        return restore(true, plainAddress());
    }

    /**
     * Returns whether an earlier run has restored the state.
     *
     * @throws IOException if the restore would disturb a cluster that runs
     */
    public boolean check() throws IOException {
        if (restore(false, "").isManager()) {
            return true;
        } else if (!api.get("/info").text("Swarm", "LocalNodeState").equals("inactive")) {
            throw new IOException(
                    "this machine is in a cluster already; recover on a new one, or leave that with \"skep swarm leave\"");
        } else if (!plan.isRehearsal()) {
            FormerManagers.requireSilent(plan.backup());
        }
        return false;
    }

    /** Returns what the user has to know before the state is restored. */
    public String caution() {
        return plan.isRehearsal()
                ? "The apps will run with their real secrets, so they can send mail or change DNS records."
                : "Make sure that the lost machines stay switched off.";
    }

    /** Restores what an earlier run has left of the state's images and files. */
    public void resumeState() throws IOException {
        console.say("This machine manages that cluster already, so only what is missing is restored.");
        ClusterRestore restore = restore(false, "");
        restore.restoreImages();
        if (!plan.lostNodes().isEmpty()) {
            restore.finish();
        }
    }

    public void restoreState() throws IOException {
        String address = request.addresses().advertise();
        // A rehearsal must not take the real cluster's place in cluster.yaml, or get its API certificates.
        if (machine == null || plan.isRehearsal()) {
            address = plainAddress();
        } else {
            String chosen = machine.configure(
                    plan.backup().cluster().getOwnerFiles().toByteArray(),
                    plan.lostNodes().getFirst(),
                    address);
            address = address.isEmpty() ? chosen : address;
        }
        reserveNetworks();
        restore(false, address).run();
    }

    public void restoreApps(ExistingData existing) throws IOException, InterruptedException {
        if (machine != null) {
            machine.complete();
        }
        new AppRecovery(api, console, plan, existing, request.at()).run(request.timeouts());
    }

    /** Returns the address to advertise without the settings of a lost node; empty if the daemon chooses it. */
    private String plainAddress() throws IOException {
        String given = request.addresses().advertise();
        return machine == null || !given.isEmpty() ? given : machine.address();
    }

    private ClusterRestore restore(boolean dryRun, String address) {
        StateBackup backup = plan.backup();
        Duration workers =
                backup.state().nodes().size() > 1 ? request.timeouts().workers() : Duration.ZERO;
        RestoredState.Query query = new RestoredState.Query(
                dryRun,
                plan.isRehearsal(),
                request.at() != null,
                address,
                request.addresses().listen(),
                request.addresses().dataPath(),
                Long.toString(workers.toSeconds()));
        return new ClusterRestore(api, console, query, backup, repository);
    }

    /** The cluster's own bridge would take the subnet of a project's first network. */
    private void reserveNetworks() throws IOException {
        for (ProjectBackup.Network network : plan.networks()) {
            try {
                api.send(ApiRequest.of(ImportRoutes.NETWORK.at(network.getId()))
                        .withBody("application/json", network.getRequest().asReadOnlyByteBuffer()));
            } catch (ApiStatusException _) {
                // The project's restore creates it, or says why it cannot.
            }
        }
    }
}
