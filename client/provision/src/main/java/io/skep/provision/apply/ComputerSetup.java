package io.skep.provision.apply;

import io.skep.http.ApiClient;
import io.skep.provision.host.HostConnector;
import io.skep.provision.host.HostDriver;
import io.skep.provision.host.SwarmFacts;
import io.skep.provision.inventory.Inventory;
import io.skep.provision.inventory.InventoryHost;
import io.skep.provision.inventory.InventoryReader;
import io.skep.provision.ssh.SshTarget;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;

/** Copies a cluster's {@link OwnerFiles} from a manager to this computer. */
public final class ComputerSetup {
    private final HostConnector connector;
    private final Function<String, ClusterDirectory> directories;
    private final ProvisionProgress progress;

    /** Creates a setup. {@code directories} returns the directory for a cluster's name. */
    public ComputerSetup(
            HostConnector connector, Function<String, ClusterDirectory> directories, ProvisionProgress progress) {
        this.connector = connector;
        this.directories = directories;
        this.progress = progress;
    }

    /** Fetches the files through any host of the cluster, and returns the cluster file that applies. */
    public Inventory run(SshTarget target, Path clusterFile) throws IOException {
        try (ApiClient manager = manager(target)) {
            OwnerFiles files = OwnerFiles.fetch(manager);
            if (files.files().isEmpty()) {
                throw new IOException(
                        "the cluster has no copy of its keys; run skep cluster apply once on the computer that has them."
                                + " If that is lost, run skep cluster init with all hosts, and then skep cluster apply --replace-ca");
            }
            byte[] content = files.content(OwnerFiles.CLUSTER_FILE);
            Inventory stored = InventoryReader.read("the stored cluster.yaml", content);
            Inventory own = Files.exists(clusterFile) ? InventoryReader.read(clusterFile) : stored;
            if (!own.name().equals(stored.name())) {
                throw new IOException(clusterFile + " describes the cluster " + own.name() + ", not " + stored.name()
                        + "; name another file with -f");
            }
            ClusterDirectory directory = directories.apply(stored.name());
            try (var _ = directory.lock()) {
                files.writeTo(directory);
                directory.remember(manager);
            }
            progress.note("Wrote the cluster's keys to " + directory.path() + ".");
            if (Files.notExists(directory.path().resolve(OwnerFiles.CA_KEY))) {
                progress.note(
                        "warning: the cluster has no copy of its CA's key, because of --certs; to issue certificates, copy ca-key.pem to "
                                + directory.certificates());
            }
            Path copy = directory.path().resolve(OwnerFiles.CLUSTER_FILE);
            if (Files.notExists(clusterFile)) {
                Files.write(clusterFile, content);
                progress.note("Wrote " + clusterFile + ".");
            } else if (Files.mismatch(clusterFile, copy) >= 0) {
                progress.note("Kept " + clusterFile + ", which differs from the file that was last applied: " + copy);
            }
            return own;
        }
    }

    private ApiClient manager(SshTarget target) throws IOException {
        HostDriver host = connector.connect(target, null);
        SwarmFacts swarm = host.observe().swarm();
        if (swarm != null && swarm.manager()) {
            return host.api();
        }
        host.api().close();
        if (swarm == null || swarm.managers().isEmpty()) {
            throw new IOException((swarm == null ? "its daemon is not running" : "its swarm state is " + swarm.state())
                    + "; name a running manager of the cluster");
        }
        List<String> failures = new ArrayList<>();
        for (String address : swarm.managers()) {
            SshTarget next = new SshTarget(SshTarget.parse(address).host(), target.user(), target.port());
            try {
                return connector.connect(next, InventoryHost.EngineKind.SKEP).api();
            } catch (IOException e) {
                failures.add(next.address() + ": " + e.getMessage());
            }
        }
        throw new IOException("it is a worker, and ssh reaches none of its managers (" + String.join("; ", failures)
                + "); name a manager");
    }
}
