package io.skep.provision.apply;

import io.skep.provision.host.GlusterHost;
import io.skep.provision.host.LinuxHost;
import io.skep.provision.inventory.StorageSection;
import io.skep.provision.plan.AddressPlanner;
import io.skep.provision.plan.ClusterPlan;
import io.skep.provision.plan.ClusterPlan.ClusterStep;
import io.skep.provision.plan.HostPlan;
import java.io.IOException;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/**
 * Plans and applies the {@code storage} section: a GlusterFS volume on three hosts, which all Linux hosts mount. It
 * never moves or deletes a replica.
 */
final class ClusterStorage {
    private record Member(HostPlan host, GlusterHost gluster, GlusterHost.Facts facts, boolean server) {
        String name() {
            return host.host().name();
        }

        String firewall() {
            return host.facts().machine().firewall();
        }

        boolean hasVolume() {
            return server && !facts.volume().isEmpty();
        }

        List<String> missingPackages() {
            return facts.missingPackages().stream()
                    .filter(name -> server || !name.endsWith("-server"))
                    .toList();
        }
    }

    private final StorageSection section;
    private final ClusterHosts hosts;
    private final ClusterPlan plan;
    private final List<Member> members;
    private final List<Member> servers;

    private ClusterStorage(StorageSection section, ClusterHosts hosts, ClusterPlan plan, List<Member> members) {
        this.section = section;
        this.hosts = hosts;
        this.plan = plan;
        this.members = members;
        this.servers = members.stream().filter(Member::server).toList();
    }

    /** Observes GlusterFS on the Linux hosts of a plan. */
    static ClusterStorage observe(StorageSection section, ClusterHosts hosts, ClusterPlan plan) throws IOException {
        Map<String, Member> found = new ConcurrentHashMap<>();
        HostTasks.parallel(plan.hosts(), host -> {
                    if (hosts.driver(host.host()) instanceof LinuxHost linux) {
                        String name = host.host().name();
                        GlusterHost gluster = new GlusterHost(linux);
                        boolean server = section.servers().contains(name);
                        found.put(name, new Member(host, gluster, gluster.observe(section.path()), server));
                    }
                })
                .forEach((host, reason) -> hosts.leaveOut(host.host(), reason));
        List<Member> members = plan.hosts().stream()
                .map(host -> found.get(host.host().name()))
                .filter(Objects::nonNull)
                .toList();
        return new ClusterStorage(section, hosts, plan, members);
    }

    /** Returns the plan with the changes, problems and warnings of the storage. */
    ClusterPlan extendedPlan() {
        List<String> problems = new ArrayList<>(plan.problems());
        List<String> warnings = new ArrayList<>(plan.warnings());
        Map<ClusterStep, String> steps = new EnumMap<>(ClusterStep.class);
        steps.putAll(plan.steps());
        plan.hosts().stream()
                .filter(host -> host.facts().machine().windows())
                .map(host -> host.host().name())
                .filter(section.servers()::contains)
                .forEach(name -> problems.add(name + ": Windows cannot store a GlusterFS replica; name a Linux host"));
        if (servers.size() < section.servers().size()) {
            warnings.add("the storage is left as it is, because not all of its three hosts respond");
        } else if (!conflicts().isEmpty()) {
            problems.addAll(conflicts());
        } else if (!changes().isEmpty()) {
            steps.put(ClusterStep.STORAGE, "GlusterFS: " + String.join("; ", changes()));
        }
        return new ClusterPlan(
                plan.hosts(),
                hosts.failures(),
                problems,
                warnings,
                steps,
                plan.removals(),
                plan.addressPool(),
                plan.contexts());
    }

    private List<String> conflicts() {
        List<String> problems = new ArrayList<>();
        boolean exists = servers.stream().anyMatch(Member::hasVolume);
        for (Member member : members) {
            Set<String> bricks = member.facts().bricks();
            if (!bricks.isEmpty() && !bricks.equals(Set.copyOf(bricks()))) {
                return List.of(member.name() + ": the GlusterFS volume skep has the bricks " + new TreeSet<>(bricks)
                        + ", but the file asks for " + bricks()
                        + "; correct the file, or move the bricks with gluster volume replace-brick");
            }
            if (exists && member.server() && !member.hasVolume()) {
                problems.add(member.name() + ": it has lost its replica of the GlusterFS volume skep;"
                        + " restore it with gluster volume reset-brick");
            }
            String service = member.facts().service();
            if (!service.isEmpty() && !service.contains(" " + section.path() + "\n")) {
                problems.add(member.name() + ": the storage is mounted at another path; correct the file, or stop its"
                        + " containers and remove skep-storage.service");
            }
        }
        return problems;
    }

    private List<String> changes() {
        List<String> changes = new ArrayList<>();
        describe(changes, "install it", this::needsInstallation);
        describe(changes, "open the firewall", this::needsRules);
        if (servers.stream().noneMatch(Member::hasVolume)) {
            describe(changes, "create the volume skep", Member::server);
        } else if (needsVolumeChange()) {
            changes.add("set the options of the volume skep, and start it");
        }
        describe(changes, "mount it at " + section.path(), this::needsMount);
        return changes;
    }

    private void describe(List<String> changes, String change, Predicate<Member> where) {
        String names = members.stream().filter(where).map(Member::name).collect(Collectors.joining(", "));
        if (!names.isEmpty()) {
            changes.add(change + " on " + names);
        }
    }

    /**
     * Applies a plan that has no problems. The failure of a host that only mounts the volume does not stop the others.
     */
    void apply(ProvisionProgress progress) throws IOException {
        run(member -> needsInstallation(member) || needsRules(member), member -> {
            progress.status(member.name(), "installing GlusterFS");
            member.gluster().install(member.missingPackages(), member.server() ? section.brick() : "");
            if (needsRules(member)) {
                HostPlan host = member.host();
                member.gluster()
                        .openFirewall(
                                member.firewall(),
                                AddressPlanner.link(host.facts().machine(), host.address()),
                                rules(member));
            }
        });
        if (!servers.stream().allMatch(this::isWorking)) {
            throw new IOException("the storage was not set up, because one of its three hosts failed");
        }
        if (needsVolumeChange()) {
            progress.status("cluster", "setting up the GlusterFS volume");
            servers.getFirst().gluster().startVolume(bricks(), options());
        }
        run(this::needsMount, member -> {
            member.gluster().mount(service(), section.path());
            progress.status(member.name(), "mounted " + section.path());
        });
    }

    private void run(Predicate<Member> where, HostTasks.Work<Member> work) throws IOException {
        HostTasks.parallel(
                        members.stream().filter(where).filter(this::isWorking).toList(), work)
                .forEach((member, reason) -> hosts.leaveOut(member.host().host(), reason));
    }

    private boolean isWorking(Member member) {
        return !hosts.failures().containsKey(member.host().host());
    }

    private boolean needsInstallation(Member member) {
        return !member.missingPackages().isEmpty()
                || (member.server() && !member.facts().serving());
    }

    private boolean needsRules(Member member) {
        return member.server()
                && !member.firewall().isEmpty()
                && !member.facts().firewall().equals(rules(member));
    }

    private boolean needsVolumeChange() {
        Set<String> volume = servers.getFirst().facts().volume();
        return !volume.contains("status=1")
                || options().entrySet().stream()
                        .anyMatch(option -> !volume.contains(option.getKey() + "=" + option.getValue()));
    }

    private boolean needsMount(Member member) {
        return !member.facts().mounted() || !member.facts().service().equals(service());
    }

    private String rules(Member server) {
        return GlusterHost.firewallRules(server.firewall(), clients());
    }

    private Map<String, String> options() {
        // GlusterFS has no authentication other than by address.
        return Map.of("auth.allow", String.join(",", clients()));
    }

    /** Returns the addresses that may mount the volume. A host that does not respond keeps its access. */
    private List<String> clients() {
        Set<String> addresses = new TreeSet<>();
        members.forEach(member -> addresses.add(member.host().address()));
        if (!hosts.failures().isEmpty()) {
            servers.getFirst().facts().volume().stream()
                    .filter(line -> line.startsWith("auth.allow="))
                    .forEach(line -> addresses.addAll(
                            List.of(line.substring("auth.allow=".length()).split(",", -1))));
        }
        return List.copyOf(addresses);
    }

    private List<String> bricks() {
        return servers.stream()
                .map(server -> server.host().address() + ":" + section.brick())
                .toList();
    }

    private String service() {
        return GlusterHost.service(
                servers.stream().map(server -> server.host().address()).toList(), section.path());
    }
}
