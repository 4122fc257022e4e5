package io.skep.provision.release;

import io.skep.provision.host.DaemonFacts;
import io.skep.provision.host.HostFacts;
import io.skep.provision.host.SkepPackage;
import io.skep.provision.inventory.InventoryHost;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** The packages for hosts: those on this computer, or else those of the client's release. Thread-safe. */
public final class PackageSupply {
    private final List<SkepPackage> local;
    private final @Nullable ClientRelease release;
    private final Consumer<String> notes;
    private final List<SkepPackage> fetched = new ArrayList<>();
    private final Set<SkepPackage> announced = new HashSet<>();

    public PackageSupply(List<SkepPackage> local, @Nullable ClientRelease release, Consumer<String> notes) {
        this.local = local;
        this.release = release;
        this.notes = notes;
    }

    /** Returns the packages to plan with. Fetches nothing for a host that has the release's build already. */
    public synchronized List<SkepPackage> forHosts(Map<InventoryHost, HostFacts> hosts) throws IOException {
        for (var host : hosts.entrySet()) {
            DaemonFacts.Installation installed = host.getValue().daemon().installation();
            if (release != null
                    && host.getKey().runsSkep()
                    && (installed.interrupted() || !installed.build().equals(release.build()))) {
                choose(host.getValue());
            }
        }
        List<SkepPackage> all = new ArrayList<>(local);
        all.addAll(fetched);
        return all;
    }

    /** Returns the package for a host, or null if there is none. */
    public synchronized @Nullable SkepPackage choose(HostFacts facts) throws IOException {
        SkepPackage own = SkepPackage.choose(local, facts);
        if (release == null) {
            return own;
        }
        if (own != null) {
            if (!own.build().equals(release.build()) && announced.add(own)) {
                notes.accept(own.path() + " is not from this client's release; remove it to use the release's package");
            }
            return own;
        }
        for (String name : fileNames(facts)) {
            if (release.has(name)) {
                if (fetched.stream().noneMatch(file -> file.path().endsWith(name))) {
                    fetched.addAll(SkepPackage.find(release.file(name, notes)));
                }
                break;
            }
        }
        return SkepPackage.choose(fetched, facts);
    }

    /** Returns the names of the packages that fit a host, the best first. */
    private static List<String> fileNames(HostFacts facts) {
        String architecture = facts.machine().architecture();
        List<String> names = new ArrayList<>();
        if (SkepPackage.fits("deb", facts)) {
            names.add("skep-" + architecture.replace("x64", "amd64") + ".deb");
        }
        if (SkepPackage.fits("tar.gz", facts)) {
            names.add("skep-" + architecture + ".tar.gz");
        }
        return names;
    }
}
