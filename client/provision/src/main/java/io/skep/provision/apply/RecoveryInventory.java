package io.skep.provision.apply;

import io.skep.provision.inventory.Inventory;
import io.skep.provision.inventory.InventoryEditor;
import io.skep.provision.inventory.InventoryHost;
import io.skep.provision.inventory.InventoryReader;
import io.skep.provision.inventory.InventoryWriter;
import io.skep.provision.ssh.SshTarget;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;

/** The cluster file and the keys in a backup, as they apply to the one machine that {@code skep recover} sets up. */
public final class RecoveryInventory {
    private static final String STORED = "the cluster.yaml in the backup";

    private final OwnerFiles files;
    private final Function<String, ClusterDirectory> directories;

    /** @param directories returns the directory for a cluster's name */
    public RecoveryInventory(byte[] ownerFiles, Function<String, ClusterDirectory> directories) throws IOException {
        this.files = OwnerFiles.parse(ownerFiles);
        this.directories = directories;
    }

    /** Returns a machine with the default settings, and with restic. Its name is that of no real cluster. */
    public static Inventory bare(SshTarget target) throws IOException {
        InventoryHost host = new InventoryHost(
                target, InventoryHost.Role.MANAGER, InventoryHost.EngineKind.SKEP, "", Map.of(), Map.of());
        String text = InventoryWriter.write("skep-recovery", List.of(host)) + "backup: {repository: /unused}\n";
        return InventoryReader.read("the machine", text.getBytes(StandardCharsets.UTF_8));
    }

    public boolean exists() {
        return !files.files().isEmpty();
    }

    private Inventory stored() throws IOException {
        return InventoryReader.read(STORED, files.content(OwnerFiles.CLUSTER_FILE));
    }

    private Optional<InventoryHost> lost(String name, String address) throws IOException {
        List<InventoryHost> hosts = stored().hosts();
        return hosts.stream()
                .filter(host -> hosts.size() == 1
                        || host.advertise().equals(address)
                        || host.target().host().equals(address)
                        || host.target().host().replaceFirst("\\..*", "").equalsIgnoreCase(name))
                .findFirst();
    }

    /** Writes the cluster's keys to this computer, and returns the new machine with the settings of a lost one. */
    public Inventory writeKeys(SshTarget target, String lostName, String lostAddress, String advertise)
            throws IOException {
        Inventory stored = stored();
        ClusterDirectory directory = directories.apply(stored.name());
        try (var _ = directory.lock()) {
            files.writeTo(directory);
        }
        Map<String, Object> settings =
                lost(lostName, lostAddress).map(InventoryHost::daemon).orElse(Map.of());
        InventoryHost host = new InventoryHost(
                target, InventoryHost.Role.MANAGER, InventoryHost.EngineKind.SKEP, advertise, Map.of(), settings);
        // The restored state has the rest.
        Inventory bare = bare(target);
        return new Inventory(
                stored.name(),
                List.of(host),
                stored.daemon(),
                stored.volumePolicy(),
                "",
                stored.proxy(),
                bare.backup(),
                null,
                bare.automation());
    }

    /**
     * Writes the cluster file with the new machine in place of the lost one, unless one exists. Returns a line for the
     * user.
     */
    public String writeClusterFile(Path file, SshTarget target, String lostName, String lostAddress, String address)
            throws IOException {
        if (Files.exists(file)) {
            return "Kept " + file + "; check that it lists " + target.address() + " in place of the lost machine.";
        }
        Optional<InventoryHost> lost = lost(lostName, lostAddress);
        byte[] content = files.content(OwnerFiles.CLUSTER_FILE);
        Files.write(
                file,
                lost.isEmpty() ? content : InventoryEditor.withMovedHost(STORED, content, lost.get(), target, address));
        return "Wrote " + file
                + (lost.isEmpty() ? "; list " + target.address() + " there in place of the lost machine." : ".");
    }
}
