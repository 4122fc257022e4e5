package io.skep.cli.cluster;

import io.skep.cli.command.CommandContext;
import io.skep.cli.command.Confirmation;
import io.skep.cli.engine.DaemonResponses;
import io.skep.common.network.Subnet;
import io.skep.http.ApiClient;
import io.skep.provision.apply.ClusterHosts;
import io.skep.provision.apply.Provisioner;
import io.skep.provision.apply.RecoveryInventory;
import io.skep.provision.host.HostConnector;
import io.skep.provision.host.HostDriver;
import io.skep.provision.host.HostFacts;
import io.skep.provision.inventory.Inventory;
import io.skep.provision.inventory.InventoryHost;
import io.skep.provision.plan.ClusterPlan;
import io.skep.provision.recover.RecoveryMachine;
import io.skep.provision.ssh.SshClient;
import io.skep.provision.ssh.SshTarget;
import io.skep.provision.ssh.ThisHost;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Node;
import io.skep.wire.NodeDescription;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The options of {@code skep recover} for the new machine, which it installs as {@code skep cluster apply} would. */
public final class RecoveryHost {
    private static final Duration NODE_TIMEOUT = Duration.ofMinutes(2);
    private static final int RESPONSE_BYTES_MAX = 64 << 20;

    @Mixin
    private ClusterOptions options = new ClusterOptions();

    @Parameters(
            arity = "0..1",
            paramLabel = "MACHINE",
            description =
                    "The new machine: [USER@]HOST[:PORT], or an alias from the ssh configuration (default: this one)")
    private @Nullable String destination;

    @Option(names = "--package", paramLabel = "PATH", description = "As for skep cluster apply")
    private List<Path> packages = new ArrayList<>();

    public boolean isNamed() {
        return destination != null;
    }

    public Session connect(CommandContext terminal) throws IOException {
        return new Session(
                terminal,
                ClusterOptions.targets(List.of(Objects.requireNonNullElse(destination, "localhost")))
                        .getFirst());
    }

    /** The connection to the machine. */
    public final class Session implements RecoveryMachine, AutoCloseable {
        private final CommandContext terminal;
        private final ClusterProgress progress;
        private final SshClient ssh;
        private final HostConnector connector;
        private final ClusterPlanOptions planOptions = new ClusterPlanOptions(packages, null, false, NODE_TIMEOUT);
        private final HostDriver driver;
        private final ApiClient api;
        private Inventory inventory;

        private Session(CommandContext terminal, SshTarget target) throws IOException {
            this.terminal = terminal;
            this.progress = new ClusterProgress(terminal);
            this.inventory = RecoveryInventory.bare(target);
            this.ssh = options.ssh();
            try {
                this.connector = options.connector(ssh, terminal, progress);
                this.driver = connector.connect(target, InventoryHost.EngineKind.SKEP);
            } catch (IOException e) {
                ssh.close();
                throw e;
            }
            // A restore takes as long as its data needs.
            this.api = new ApiClient(
                    driver.api()::connect,
                    new ApiClient.Limits(RESPONSE_BYTES_MAX, null, Duration.ofSeconds(20)),
                    new DaemonResponses());
        }

        public ApiClient api() {
            return api;
        }

        /** Returns whether the machine runs Skep, and is in a cluster. */
        public boolean isMember() throws IOException {
            HostFacts facts = driver.observe();
            return facts.daemon().isInstalled()
                    && !facts.daemon().installation().interrupted()
                    && facts.isMember();
        }

        /** Installs Skep and restic unless they are there. Its settings and certificates are still in the backup. */
        public void install(boolean confirmed) throws IOException {
            HostFacts facts = driver.observe();
            if (facts.machine().runningUnits().contains("docker")
                    && !facts.daemon().isInstalled()) {
                throw new IOException(
                        "Docker Engine runs on this machine; recover on one without it, or remove it first");
            } else if (facts.daemon().isInstalled()
                    && !facts.daemon().installation().interrupted()
                    && !facts.machine().missingPackages().contains("restic")) {
                return;
            } else if (!confirmed) {
                progress.note("To read the backup, Skep and restic are installed on "
                        + facts.machine().hostname() + ".");
                Confirmation.require(terminal, "nothing was installed");
            }
            provision(Provisioner::installMissing);
        }

        @Override
        public String address() throws IOException {
            return provision((_, plan) -> plan.hosts().getFirst().address());
        }

        @Override
        public String configure(byte[] ownerFiles, Node lost, String advertise) throws IOException {
            String lostName = DisplayFormat.name(lost);
            String lostAddress = lost.getStatus().getAddr();
            SshTarget target = inventory.hosts().getFirst().target();
            // A cluster file must mean the same host on each computer.
            SshTarget named = ThisHost.isLoopback(target.host()) && target.port() == 0
                    ? SshTarget.parse(driver.observe().machine().hostname())
                    : target;
            connector.alias(target, named);
            RecoveryInventory recovery = new RecoveryInventory(ownerFiles, KnownClusters.of(terminal)::directory);
            api.close();
            if (!recovery.exists()) {
                return address();
            }
            inventory = recovery.writeKeys(named, lostName, lostAddress, advertise);
            String address = provision((provisioner, plan) -> {
                var _ = provisioner.prepareRestore(
                        plan,
                        hostAddresses(
                                lost.getDescription(), plan.hosts().getFirst().facts()));
                return plan.hosts().getFirst().address();
            });
            progress.note(recovery.writeClusterFile(options.file(), named, lostName, lostAddress, address));
            options.remember(terminal, inventory.name());
            return address;
        }

        /**
         * Apps reach their host by addresses such as 172.17.0.1. The default bridge would otherwise also take the
         * subnet of a project's network.
         */
        private Map<String, Object> hostAddresses(NodeDescription lost, HostFacts facts) {
            Map<String, Object> settings = new LinkedHashMap<>();
            if (!lost.getBip().isEmpty()) {
                Subnet bridge = Subnet.parse(lost.getBip());
                if (facts.machine().addresses().stream()
                        .anyMatch(
                                link -> !link.isForContainers() && link.subnet().overlaps(bridge))) {
                    progress.note("The default bridge gets another address than " + lost.getBip()
                            + ", which overlaps a network of this machine.");
                    return settings;
                }
                settings.put("bip", lost.getBip());
            }
            if (lost.getHostGatewayIpsCount() > 0) {
                settings.put("host-gateway-ips", List.copyOf(lost.getHostGatewayIpsList()));
            }
            return settings;
        }

        @Override
        public void complete() throws IOException {
            provision(Provisioner::installMissing);
        }

        private interface Step {
            String run(Provisioner provisioner, ClusterPlan plan) throws IOException;
        }

        private String provision(Step step) throws IOException {
            try (ClusterHosts hosts = new ClusterHosts(inventory.hosts(), connector)) {
                Provisioner provisioner = planOptions.provisioner(terminal, options.file(), inventory, hosts, progress);
                ClusterPlan plan = provisioner.plan();
                if (planOptions.makeMissingPackages(terminal, inventory, plan)) {
                    provisioner = planOptions.provisioner(terminal, options.file(), inventory, hosts, progress);
                    plan = provisioner.plan();
                }
                if (plan.hosts().isEmpty()) {
                    throw new IOException(String.join("; ", plan.failed().values()));
                }
                return step.run(provisioner, plan);
            } finally {
                progress.finish();
            }
        }

        @Override
        public void close() throws IOException {
            api.close();
            ssh.close();
        }
    }
}
