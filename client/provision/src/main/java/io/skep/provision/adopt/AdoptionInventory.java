package io.skep.provision.adopt;

import io.skep.certs.PrivateFiles;
import io.skep.provision.host.HostConnector;
import io.skep.provision.host.HostFacts;
import io.skep.provision.inventory.Inventory;
import io.skep.provision.inventory.InventoryEditor;
import io.skep.provision.inventory.InventoryHost;
import io.skep.provision.inventory.InventoryHost.EngineKind;
import io.skep.provision.inventory.InventoryHost.Role;
import io.skep.provision.inventory.InventoryReader;
import io.skep.provision.inventory.InventoryWriter;
import io.skep.provision.plan.AddressPlanner;
import io.skep.provision.ssh.CanonicalAddress;
import io.skep.provision.ssh.SshTarget;
import io.skep.provision.ssh.ThisHost;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The cluster file with the hosts of an adoption. A host is written to it only once it stays with Skep. */
public final class AdoptionInventory {
    private final Path file;
    private final Set<InventoryHost> written = new HashSet<>();
    private final Map<ComposeHost, InventoryHost> entries = new LinkedHashMap<>();
    private final Inventory inventory;

    /**
     * Finds or proposes the entry of each host. An interrupted adoption keeps its name and roles.
     *
     * @param existing the content of the file, if there is one
     * @param name of a new cluster
     * @param role null for the default
     */
    public AdoptionInventory(
            Path file,
            @Nullable Inventory existing,
            String name,
            @Nullable Role role,
            List<ComposeHost> hosts,
            HostConnector connector)
            throws IOException {
        this.file = file;

        List<InventoryHost> listed = existing == null ? List.of() : existing.hosts();
        written.addAll(listed);
        int vacancies = existing != null ? 0 : hosts.size() >= 3 ? 3 : 1;
        String cluster = name;
        for (ComposeHost host : hosts) {
            Role proposed = vacancies-- > 0 ? Role.MANAGER : Role.WORKER;
            if (host.wasInterrupted() || host.isAdopted()) {
                proposed = host.journal().role();
                cluster = host.journal().cluster();
            } else if (role != null) {
                proposed = role;
            }
            InventoryHost entry = entry(host, proposed, listed, connector);
            if (entries.containsValue(entry)) {
                throw new IOException(host.name() + " is named twice");
            }
            connector.alias(host.target(), entry.target());
            host.listAs(entry);
            entries.put(host, entry);
        }
        List<InventoryHost> all = Stream.concat(entries.values().stream(), listed.stream())
                .distinct()
                .toList();
        if (all.stream().noneMatch(InventoryHost::isManager)) {
            throw new IOException(
                    "a worker needs a cluster, and " + file + " does not exist; name the cluster's file with -f");
        }
        Inventory base = existing != null ? existing : InventoryReader.read(file.toString(), content(cluster, all));
        this.inventory = new Inventory(
                base.name(),
                all,
                base.daemon(),
                base.volumePolicy(),
                base.floatingAddress(),
                base.proxy(),
                base.backup(),
                base.storage(),
                base.automation());
    }

    private static InventoryHost entry(ComposeHost host, Role role, List<InventoryHost> listed, HostConnector connector)
            throws IOException {
        SshTarget target = host.target();
        HostFacts facts = host.skep().observe();
        for (InventoryHost each : listed) {
            String address = CanonicalAddress.of(each.target().host());
            if (each.name().equalsIgnoreCase(host.name())
                    || (each.target().port() == target.port()
                            && (facts.machine().owns(address)
                                    || (ThisHost.isLoopback(host.name())
                                            && address.equalsIgnoreCase(
                                                    facts.machine().hostname()))))) {
                if (!each.runsSkep() || each.role() == Role.WITNESS) {
                    throw new IOException(
                            each.name()
                                    + " is in the cluster file as a Docker Engine or a witness; make it a manager or worker with \"engine: skep\"");
                }
                return each;
            }
        }
        InventoryHost proposed = new InventoryHost(target, role, EngineKind.SKEP, "", Map.of(), Map.of());
        String address = AddressPlanner.advertised(proposed, facts);
        // Other computers get the file too.
        return connector.runsLocally(target)
                        && ThisHost.isLoopback(target.host())
                        && facts.machine().owns(address)
                ? new InventoryHost(
                        new SshTarget(address, target.user(), 0), role, EngineKind.SKEP, "", Map.of(), Map.of())
                : proposed;
    }

    private static byte[] content(String name, List<InventoryHost> hosts) {
        return InventoryWriter.write(name, hosts).getBytes(StandardCharsets.UTF_8);
    }

    /** Returns the file as it will be. The adoption's hosts are first, so that one of them creates a new cluster. */
    public Inventory inventory() {
        return inventory;
    }

    /** Returns the hosts in the order of their adoption. */
    List<ComposeHost> hosts() {
        return entries.keySet().stream()
                .sorted(Comparator.comparing(host -> !entryOf(host).isManager()))
                .toList();
    }

    InventoryHost entryOf(ComposeHost host) {
        return Objects.requireNonNull(entries.get(host));
    }

    Path file() {
        return file;
    }

    /** Fails if {@link #write} would. */
    void requireWritable() throws IOException {
        List<InventoryHost> added = entries.values().stream()
                .filter(entry -> !written.contains(entry))
                .toList();
        if (added.isEmpty()) {
            return;
        }
        Path real = Files.exists(file) ? file.toRealPath() : file.toAbsolutePath();
        if (!Files.isWritable(real.resolveSibling("")) || (Files.exists(real) && !Files.isWritable(real))) {
            throw new IOException(
                    real + " is not writable; run the command in another directory, or name another file with -f");
        }
        if (Files.exists(real)) {
            var _ = InventoryEditor.withHosts(file.toString(), Files.readAllBytes(file), added);
        }
    }

    void write(ComposeHost host) throws IOException {
        InventoryHost entry = entryOf(host);
        if (written.contains(entry)) {
            return;
        }
        if (Files.exists(file)) {
            InventoryEditor.add(file, List.of(entry));
        } else {
            PrivateFiles.write(
                    file.toAbsolutePath(), content(inventory.name(), List.of(entry)), PrivateFiles.Readers.EVERYONE);
        }
        written.add(entry);
    }
}
