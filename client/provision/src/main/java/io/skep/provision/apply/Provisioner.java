package io.skep.provision.apply;

import com.google.common.collect.Maps;
import io.skep.apitypes.backup.BackupConfiguration;
import io.skep.apitypes.backup.BackupRoutes;
import io.skep.apitypes.backup.RepositoryAccess;
import io.skep.apitypes.volume.VolumePolicyStatus;
import io.skep.apitypes.volume.VolumeRoutes;
import io.skep.common.text.TextDecoder;
import io.skep.http.ApiClient;
import io.skep.http.PendingSettings;
import io.skep.http.WideningConsent;
import io.skep.provision.host.HostDriver;
import io.skep.provision.host.SkepHost;
import io.skep.provision.host.SkepPackage;
import io.skep.provision.host.SwarmFacts;
import io.skep.provision.inventory.Inventory;
import io.skep.provision.inventory.InventoryHost;
import io.skep.provision.inventory.StorageSection;
import io.skep.provision.plan.AddressPlanner;
import io.skep.provision.plan.ClusterPlan;
import io.skep.provision.plan.ClusterPlan.ClusterStep;
import io.skep.provision.plan.ClusterPlanner;
import io.skep.provision.plan.HostPlan;
import io.skep.provision.plan.HostStep;
import io.skep.provision.plan.LocalState;
import io.skep.provision.plan.LostManagers;
import io.skep.provision.plan.Observation;
import io.skep.provision.plan.OutdatedNodes;
import io.skep.provision.plan.PlanOptions;
import io.skep.provision.release.PackageSupply;
import java.io.IOException;
import java.nio.file.Path;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Plans and applies a cluster file. It keeps no record of its progress: each phase works from a new observation, so a
 * run that was interrupted anywhere is finished by the next. The phases are the hosts that the cluster does not rely on
 * (in parallel), membership, rolling restarts, cluster settings, and the proof.
 */
public final class Provisioner {
    /**
     * The resources of the computer that runs the command.
     *
     * @param variables the environment, for the credentials of the backup repository
     * @param timeout how long a node may take to become healthy
     */
    public record Workstation(
            Path clusterFile,
            ClusterDirectory directory,
            ClusterCertificates certificates,
            DockerContexts contexts,
            PackageSupply packages,
            Map<String, String> variables,
            InstantSource clock,
            Duration timeout) {}

    /** Warns the user before containers are stopped. Each phase may find further {@link ClusterPlan#disruptions}. */
    @FunctionalInterface
    public interface DisruptionNotice {
        void announce(List<String> disruptions) throws IOException;
    }

    private final Inventory inventory;
    private final ClusterHosts hosts;
    private final Workstation local;
    private final PlanOptions options;
    private final ProvisionProgress progress;
    private final ClusterContexts contexts;

    public Provisioner(
            Inventory inventory,
            ClusterHosts hosts,
            Workstation local,
            PlanOptions options,
            ProvisionProgress progress) {
        this.inventory = inventory;
        this.hosts = hosts;
        this.local = local;
        this.options = options;
        this.progress = progress;
        this.contexts = new ClusterContexts(
                inventory.name(), hosts, local.contexts(), local.certificates().client(), progress);
    }

    /** Observes the hosts and returns the plan. Changes nothing. */
    public ClusterPlan plan() throws IOException {
        return plan(hosts.observe());
    }

    ClusterPlan plan(Observation observed) throws IOException {
        OutdatedNodes.requireNone(observed);
        ClusterPlan plan = DataRootCheck.extend(AddressCheck.between(hosts).extend(planChanges(observed)), hosts);
        Inventory.BackupTarget backup = inventory.backup();
        if (backup != null && backup.sftp() != null && plan.steps().containsKey(ClusterStep.BACKUP_TARGET)) {
            // Fails on an unreadable file before anything changes.
            var _ = backup.sftp().request();
        }
        plan = FloatingAddressSetup.probe(plan, inventory.floatingAddress(), hosts);
        return ReplicationCheck.on(hosts)
                .extend(plan, observed.cluster() != null && observed.cluster().replicatesVolumes());
    }

    /** Returns the steps for hosts that still run Docker. */
    public NodeAdmission admission() {
        return new NodeAdmission(hosts, this, local, progress);
    }

    ClusterPlan planHosts(Observation observed, List<SkepPackage> packages) throws IOException {
        ClusterCertificates certificates = local.certificates();
        Set<String> dockerHosts = observed.hosts().entrySet().stream()
                .filter(host -> !host.getKey().runsSkep())
                .map(host -> host.getValue().machine().safeName())
                .collect(Collectors.toSet());
        boolean ownerIsCurrent = !currentOwnerChain(observed).isEmpty();
        LocalState state = new LocalState(
                packages,
                certificates::trustOf,
                certificates.current(dockerHosts),
                ownerIsCurrent ? local.contexts().current(certificates.client()) : Map.of(),
                local.contexts().names(false));
        return ClusterNameCheck.extend(
                contexts.extend(ClusterPlanner.plan(inventory, observed, state, options), state.contexts()),
                inventory.name(),
                observed.clusterId(),
                local.contexts());
    }

    /** Returns the owner's certificates, or none if they must be issued. Docker hosts need the intermediate. */
    private List<X509Certificate> currentOwnerChain(Observation observed) throws IOException {
        List<X509Certificate> chain = local.certificates().ownerChain();
        return chain.size() >= 2 || observed.hosts().keySet().stream().allMatch(InventoryHost::runsSkep)
                ? chain
                : List.of();
    }

    private ClusterPlan planChanges(Observation observed) throws IOException {
        ClusterPlan plan = planHosts(observed, local.packages().forHosts(observed.hosts()));
        ApiClient manager = observed.cluster() == null ? null : hosts.manager().api();
        plan = AutomationSetup.extend(plan, inventory.automation(), manager, options.prune());
        plan = OwnerAccess.extend(plan, manager, currentOwnerChain(observed));
        StorageSection storage = inventory.storage();
        return storage == null
                ? plan
                : ClusterStorage.observe(storage, hosts, plan).extendedPlan();
    }

    /**
     * Applies a plan that has no problems. Failures of individual hosts are recorded in {@link ClusterHosts#failures}.
     *
     * @return the name of a docker context through which a manager has responded
     */
    public Optional<String> apply(ClusterPlan first, DisruptionNotice notice, WideningConsent consent)
            throws IOException {
        ClusterPlan plan = first;
        notice.announce(plan.disruptions());
        local.certificates().issue(plan.hosts());
        StorageSection storage = inventory.storage();
        if (storage != null && plan.steps().containsKey(ClusterStep.STORAGE)) {
            ClusterStorage.observe(storage, hosts, plan).apply(progress);
        }
        List<HostPlan> unprepared =
                plan.hosts().stream().filter(Provisioner::needsPreparation).toList();
        if (!unprepared.isEmpty()) {
            HostTasks.parallel(unprepared, this::prepare)
                    .forEach((host, reason) -> hosts.leaveOut(host.host(), reason));
            awaitRestartedMembers(unprepared);
            plan = replan(notice);
        }
        if (plan.with(HostStep.INIT).isEmpty()
                && plan.hosts().stream().noneMatch(host -> host.facts().isMember())) {
            return Optional.empty();
        }
        if (!plan.removals().isEmpty() || plan.hosts().stream().anyMatch(Provisioner::changesMembership)) {
            new Membership(hosts, progress, local.timeout()).apply(plan);
            plan = replan(notice);
        }
        if (plan.hosts().stream().anyMatch(RollingRestart::needsRestart)) {
            prepareUpgrade(plan);
            new RollingRestart(hosts, local.certificates(), progress, local.timeout()).run(plan.hosts());
            plan = replan(notice);
        }
        if (plan.steps().containsKey(ClusterStep.OWNER_ROLE)
                && OwnerAccess.grant(hosts.manager().api())) {
            PendingSettings.await(hosts.manager().api(), "access")
                    .forEach(warning -> progress.note("warning: access control: " + warning));
        }
        Optional<String> context = contexts.apply(plan, plan.hosts());
        applySettings(plan);
        new ProxySetup(hosts.manager().api(), progress, consent).apply(inventory, plan);
        if (plan.steps().containsKey(ClusterStep.FLOATING_ADDRESS)) {
            new FloatingAddressSetup(hosts.manager().api(), progress, local.timeout())
                    .apply(inventory.floatingAddress());
            List<String> shown = plan.warnings();
            plan = replan(notice);
            plan.warnings().stream()
                    .filter(warning -> !shown.contains(warning))
                    .forEach(warning -> progress.note("warning: " + warning));
            context = contexts.apply(plan, plan.hosts());
        }
        if (plan.steps().containsKey(ClusterStep.AUTOMATION)) {
            AutomationSetup.apply(inventory.automation(), hosts.manager().api(), options.prune(), progress);
        }
        storeOwnerFiles();
        new ClusterProof(hosts, progress, local.timeout()).run(plan.hosts());
        contexts.requireNoDenial();
        return context;
    }

    private void storeOwnerFiles() {
        try {
            ApiClient manager = hosts.manager().api();
            local.directory().remember(manager);
            if (OwnerFiles.collect(
                            local.clusterFile(),
                            local.directory(),
                            local.certificates().directory())
                    .store(manager)) {
                progress.note(
                        "The managers now keep the cluster file and its keys, for skep cluster connect on another computer.");
            }
        } catch (IOException e) {
            progress.note("warning: failed to store the files for skep cluster connect: " + e.getMessage()
                    + "; back up " + local.directory().path());
        }
    }

    /** Writes and tests the docker contexts, and changes no daemon. Returns one that reaches a manager. */
    public Optional<String> connect() throws IOException {
        ClusterPlan plan = planHosts(hosts.observe(), List.of());
        if (!plan.hosts().isEmpty()) {
            local.certificates().completeClient(plan.hosts().getFirst().address());
        }
        Optional<String> context = contexts.apply(plan, plan.hosts());
        contexts.requireNoDenial();
        return context;
    }

    /**
     * Installs the first manager without creating a cluster, and returns the instructions for the restore.
     *
     * @param ownSettings what the lost host had in its daemon.json, beside the settings of the cluster file
     */
    public String prepareRestore(ClusterPlan plan, Map<String, Object> ownSettings) throws IOException {
        List<String> problems = LostManagers.restoreProblems(plan);
        if (!problems.isEmpty()) {
            throw new IOException("nothing was changed: " + String.join("; ", problems));
        }
        HostPlan manager = plan.hosts().stream()
                .filter(host -> host.host().isManager())
                .findFirst()
                .orElseThrow();
        local.certificates().issue(plan.hosts());
        prepare(manager.withOwnSettings(ownSettings));
        var _ = contexts.apply(plan, List.of(manager));
        return RestoreInstructions.text(inventory, manager, local.directory());
    }

    /** Installs what the only host lacks, and opens its firewall. It changes no setting. Returns the host's address. */
    public String installMissing(ClusterPlan plan) throws IOException {
        HostPlan host = plan.hosts().getFirst();
        if (host.has(HostStep.INSTALL) && !plan.problems().isEmpty()) {
            throw new IOException("nothing was changed: " + String.join("; ", plan.problems()));
        }
        HostPlan missing = host.withSteps(Set.of(HostStep.INSTALL, HostStep.DEPENDENCIES, HostStep.FIREWALL)::contains);
        if (!missing.steps().isEmpty()) {
            prepare(missing);
        }
        return host.address();
    }

    private ClusterPlan replan(DisruptionNotice notice) throws IOException {
        ClusterPlan plan = planChanges(hosts.observe());
        if (!plan.problems().isEmpty()) {
            throw new IOException(String.join("; ", plan.problems()));
        }
        notice.announce(plan.disruptions());
        return plan;
    }

    private static boolean needsPreparation(HostPlan host) {
        return Stream.of(
                                HostStep.ROLL_BACK,
                                HostStep.FIREWALL,
                                HostStep.DEPENDENCIES,
                                HostStep.INSTALL,
                                HostStep.REPLICATION_PACKAGES)
                        .anyMatch(host::has)
                || (host.has(HostStep.CONFIGURE) && !host.isServing())
                || (host.has(HostStep.UPGRADE) && !host.facts().isMember());
    }

    private static boolean changesMembership(HostPlan host) {
        return Stream.of(
                        HostStep.INIT,
                        HostStep.JOIN,
                        HostStep.REJOIN,
                        HostStep.REPLACE,
                        HostStep.PROMOTE,
                        HostStep.DEMOTE,
                        HostStep.LABELS)
                .anyMatch(host::has);
    }

    void prepare(HostPlan host) throws IOException {
        HostDriver driver = hosts.driver(host.host());
        String name = host.host().name();
        if (host.has(HostStep.FIREWALL)) {
            progress.status(name, "opening the firewall");
            driver.openFirewall(
                    host.facts(), AddressPlanner.link(host.facts().machine(), host.address()), host.rules());
        }
        boolean configures = host.has(HostStep.CONFIGURE) && !host.isServing();
        if (driver instanceof SkepHost skep) {
            if (host.has(HostStep.ROLL_BACK)) {
                progress.status(name, "rolling back the interrupted upgrade");
                skep.rollBack();
                return;
            }
            if (host.has(HostStep.DEPENDENCIES)) {
                progress.status(name, "installing " + String.join(", ", host.dependencies()));
                skep.installDependencies(host.dependencies());
            }
            if (host.has(HostStep.INSTALL) && host.has(HostStep.CONFIGURE)) {
                // Configure first, because installing the package starts the daemon.
                skep.configure(host.facts(), local.certificates().files(host), false);
                configures = false;
            }
            if (host.has(HostStep.INSTALL)
                    || (host.has(HostStep.UPGRADE) && !host.facts().isMember())) {
                install(skep, host);
            }
            if (host.has(HostStep.REPLICATION_PACKAGES)) {
                progress.status(name, "installing the packages for replicated volumes");
            }
            if (host.installsReplicationPackages()) {
                skep.installReplicationPackages();
            }
        }
        if (configures) {
            progress.status(name, "configuring and starting the daemon");
            driver.configure(host.facts(), local.certificates().files(host), true);
        }
        progress.status(name, "prepared");
    }

    private void install(SkepHost skep, HostPlan host) throws IOException {
        upload(host);
        progress.status(host.host().name(), "installing Skep; on a slow host this takes minutes");
        try {
            skep.install(Objects.requireNonNull(host.skepPackage()), host.dependencies());
        } catch (IOException e) {
            if (!host.has(HostStep.UPGRADE)) {
                throw e;
            }
            skep.rollBack();
            throw new IOException("the upgrade failed and was rolled back: " + e.getMessage(), e);
        }
        skep.commit();
    }

    private void upload(HostPlan host) throws IOException {
        SkepPackage file = Objects.requireNonNull(host.skepPackage());
        progress.status(host.host().name(), "uploading " + file.path().getFileName());
        ((SkepHost) hosts.driver(host.host())).upload(file);
    }

    /** Waits for restarted nodes to reconnect to the cluster. A later phase reports any that do not. */
    private void awaitRestartedMembers(List<HostPlan> prepared) throws IOException {
        var _ = HostTasks.parallel(
                prepared.stream()
                        .filter(host ->
                                host.facts().isMember() && !hosts.failures().containsKey(host.host()))
                        .toList(),
                host -> HostTasks.await(local.timeout(), () -> {
                    SwarmFacts swarm = SwarmFacts.read(hosts.driver(host.host()).api());
                    if (swarm.manager()) {
                        var _ = new ManagerApi(hosts.driver(host.host()).api()).nodes();
                    }
                    return swarm.state().equals("pending") ? "pending" : "";
                }));
    }

    /** Uploads all packages and takes the backup, before any daemon is touched. */
    private void prepareUpgrade(ClusterPlan plan) throws IOException {
        List<HostPlan> upgraded = plan.with(HostStep.UPGRADE).stream()
                .filter(RollingRestart::needsRestart)
                .toList();
        if (upgraded.isEmpty()) {
            return;
        }
        Map<HostPlan, String> failures = HostTasks.parallel(upgraded, host -> {
            upload(host);
            progress.status(host.host().name(), "waiting for its turn");
        });
        if (!failures.isEmpty()) {
            failures.forEach((host, reason) -> hosts.leaveOut(host.host(), reason));
            throw new IOException("no node was upgraded, because the package did not reach all of them");
        }

        HostPlan source = plan.hosts().stream()
                .filter(host -> host.node() != null && host.node().reachable())
                .findFirst()
                .orElseThrow(() -> new IOException("no manager of the file is reachable for the backup"));
        progress.status("cluster", "backing up");
        Path file = local.directory()
                .backUp((SkepHost) hosts.driver(source.host()), local.clock().instant());
        progress.status("cluster", "backed up to " + file);
    }

    private void applySettings(ClusterPlan plan) throws IOException {
        ManagerApi manager = hosts.manager();
        if (plan.steps().containsKey(ClusterStep.RESTORE_HEARTBEAT)) {
            manager.restoreHeartbeat();
        }
        if (plan.steps().containsKey(ClusterStep.VOLUME_POLICY)) {
            setVolumePolicy(manager);
        }
        Inventory.BackupTarget backup = inventory.backup();
        if (backup != null && plan.steps().containsKey(ClusterStep.BACKUP_TARGET)) {
            progress.status("cluster", "setting up backups");
            boolean isSet =
                    manager.api().call(BackupRoutes.STATUS.at()).location().equals(backup.repository());
            BackupConfiguration request = backup.schedule().request(isSet ? null : repository(backup));
            printWarnings(manager.api()
                    .call(BackupRoutes.CONFIGURE.at().withBody(request))
                    .warnings());
            progress.status("cluster", "backs up to " + backup.repository());
        }
    }

    void setVolumePolicy(ManagerApi manager) throws IOException {
        printWarnings(manager.api()
                .call(VolumeRoutes.SET_POLICY.at().withBody(new VolumePolicyStatus.Change(inventory.volumePolicy())))
                .warnings());
    }

    private RepositoryAccess repository(Inventory.BackupTarget backup) throws IOException {
        Map<String, String> variables = Maps.filterKeys(
                local.variables(), key -> backup.repository().startsWith(key.startsWith("AWS_") ? "s3:" : "rest:"));
        String password = local.variables().getOrDefault("RESTIC_PASSWORD", "");
        if (password.isBlank()) {
            Path file = local.directory().repositoryPassword();
            password = TextDecoder.read(file);
            progress.note("The password of the backup repository is in " + file
                    + ". Keep a copy: nothing can be restored without it.");
        }
        Inventory.SftpLogin sftp = backup.sftp() == null
                ? new Inventory.SftpLogin("", "")
                : backup.sftp().request();
        return new RepositoryAccess(
                backup.repository(),
                password.strip(),
                variables.getOrDefault("AWS_ACCESS_KEY_ID", ""),
                variables.getOrDefault("AWS_SECRET_ACCESS_KEY", ""),
                variables.getOrDefault("AWS_DEFAULT_REGION", ""),
                sftp.privateKey(),
                sftp.knownHosts(),
                variables.getOrDefault("RESTIC_REST_USERNAME", ""),
                variables.getOrDefault("RESTIC_REST_PASSWORD", ""),
                "");
    }

    private void printWarnings(List<String> warnings) {
        warnings.forEach(warning -> progress.note("warning: " + warning));
    }
}
