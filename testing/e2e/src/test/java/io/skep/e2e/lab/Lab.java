package io.skep.e2e.lab;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * The hosts of one test class, connected to one bridge. Closing it removes every process, namespace, mount and file
 * that it created, and fails if any of them is left, if a node's network state differed from the desired state, or if a
 * daemon reported a leaked buffer.
 */
public final class Lab implements AutoCloseable {
    private static final Path HOME = Path.of(System.getProperty("skep.home"));

    private final String prefix;
    private final String net;
    private final String cli;
    private final Path state;
    private final Map<Integer, LabHost> hosts = new TreeMap<>();
    private LabLogs.Source diagnostics;

    /**
     * Creates a lab on a free subnet.
     *
     * @param prefix the prefix of its host names; unique among the labs of the machine, at most 6 characters
     */
    public Lab(String prefix) {
        this(prefix, "docker");
    }

    /** Creates a lab that uses this docker CLI instead of the one on the PATH. */
    public Lab(String prefix, String cli) {
        this(prefix, LabAddresses.allocateSubnet(), cli);
    }

    private Lab(String prefix, String net, String cli) {
        this.prefix = prefix;
        this.net = net;
        this.cli = cli;
        this.state = Path.of("/var/tmp/skep-e2e-" + prefix);
        // An aborted run may have left its hosts and files.
        hosts("down");
        Shell.run("rm", "-rf", "--one-file-system", state.toString()).expect();
        reportToCurrentTest();
    }

    /** Adds this lab's state and logs to the failures of the test that this thread runs. */
    void reportToCurrentTest() {
        diagnostics = LabLogs.register(
                () -> hosts().stream().map(LabHost::clusterState).collect(Collectors.joining()) + logs());
    }

    /** Creates a lab for stored data that contains its hosts' addresses; {@code net} is their first three octets. */
    public static Lab onSubnet(String prefix, String net) {
        return new Lab(prefix, net, "docker");
    }

    private String logs() {
        return LabLogs.tails(state, "*/engine.log");
    }

    public String prefix() {
        return prefix;
    }

    public String net() {
        return net;
    }

    /** The address of this machine on the lab's bridge. */
    public String gateway() {
        return net + ".254";
    }

    public Path state() {
        return state;
    }

    public String tool() {
        return HOME.resolve("bin/lib/hosts").toString();
    }

    public String cli() {
        return cli;
    }

    public LabHost add(int number, String... options) {
        List<String> command = new ArrayList<>(List.of("add", String.valueOf(number)));
        command.addAll(List.of(options));
        hosts(command.toArray(String[]::new));
        return hosts.computeIfAbsent(number, key -> new LabHost(this, key));
    }

    /** Removes a host with its processes and files. */
    public void remove(LabHost host) {
        hosts("remove", String.valueOf(host.number()));
        hosts.remove(host.number());
    }

    /** Adds a host that runs the newer Docker which {@code bin/test} fetched, beside Debian 12's on the other hosts. */
    public LabHost addNewerDocker(int number, String... options) {
        List<String> all = new ArrayList<>(List.of("--root", newerDebian()));
        all.addAll(List.of(options));
        return add(number, all.toArray(String[]::new));
    }

    /** Adds a host for Skep with the newer Debian's containerd 2, runc and nftables. */
    public LabHost addNewerDebian(int number) {
        return add(
                number, "--root", newerDebian(), "--with", HOME.toString(), "--with", System.getProperty("java.home"));
    }

    private static String newerDebian() {
        Path root = Path.of(System.getProperty("skep.newer.docker"));
        if (!Files.exists(root.resolve("usr/sbin/dockerd")) || !Files.exists(root.resolve("usr/sbin/nft"))) {
            throw new AssertionError("there is no newer Docker in " + root + ": run the tests with bin/test");
        }
        return root.toString();
    }

    public LabHost host(int number) {
        LabHost host = hosts.get(number);
        if (host == null) {
            throw new IllegalArgumentException("there is no host " + number);
        }
        return host;
    }

    public List<LabHost> hosts() {
        return hosts.values().stream()
                .sorted(Comparator.comparingInt(LabHost::number))
                .toList();
    }

    /**
     * Writes the image that services of tests run, under the names {@code bb:1} and {@code bb:2}. Hosts that start in
     * parallel may all ask for it.
     */
    public synchronized Path image() {
        Path file = state.resolve("image.tar");
        if (!Files.exists(file)) {
            hosts("image", file.toString(), "bb:1", "bb:2", "bb:latest");
        }
        return file;
    }

    /** Writes an image that also contains these binaries and directories of this machine. */
    public Path image(String name, List<String> with) {
        Path file = state.resolve(name.replace(':', '-') + ".tar");
        List<String> command = new ArrayList<>(List.of("image", file.toString()));
        with.forEach(path -> command.addAll(List.of("--with", path)));
        command.add(name);
        hosts(command.toArray(String[]::new));
        return file;
    }

    /** Installs the buildx plugin, so that the docker CLI builds through the BuildKit API. */
    public void installBuildx() throws IOException {
        Path plugins = Files.createDirectories(state().resolve("docker-config/cli-plugins"));
        Files.createSymbolicLink(plugins.resolve("docker-buildx"), buildx());
    }

    public static Path buildx() {
        return Path.of(newerDebian(), "usr/libexec/docker/cli-plugins/docker-buildx");
    }

    public Map<String, String> environment() {
        return Map.ofEntries(
                Map.entry("HOSTS_STATE", state.toString()),
                Map.entry("HOSTS_PREFIX", prefix),
                Map.entry("HOSTS_NET", net),
                // A backup schedule follows its manager's time zone.
                Map.entry("TZ", "UTC"),
                LeakReports.DETECTION);
    }

    public String hosts(String... arguments) {
        List<String> command = new ArrayList<>(List.of(tool()));
        command.addAll(List.of(arguments));
        return Shell.run(Shell.COMMAND_TIMEOUT, environment(), command).expect();
    }

    /** Switches hosts off, all at the same moment; what was not synced to their disks is lost. */
    public void losePower(List<LabHost> of) {
        onDisks("powerloss", of);
    }

    /** Makes all writes to the hosts' disks fail, until {@link #losePower} and the next boot. */
    public void failDisks(List<LabHost> of) {
        onDisks("diskloss", of);
    }

    private void onDisks(String verb, List<LabHost> of) {
        List<String> command = new ArrayList<>(List.of(verb));
        of.forEach(host -> command.add(String.valueOf(host.number())));
        hosts(command.toArray(String[]::new));
    }

    /** Fails if a node's network state differs from the desired state, or if a daemon has reported a leaked buffer. */
    void requireNoDifferencesOrLeaks() {
        String differences =
                hosts.values().parallelStream().map(LabHost::networkDifferences).collect(Collectors.joining());
        if (!differences.isEmpty()) {
            throw new AssertionError("the networks are not as they should be:\n" + differences);
        }
        LeakReports.requireNone(hosts.values().stream()
                .map(host -> LeakReports.in(host.directory().resolve("engine.log")))
                .collect(Collectors.joining()));
    }

    @Override
    public void close() {
        diagnostics.keep(logs());
        try {
            requireNoDifferencesOrLeaks();
        } finally {
            hosts("down");
            hosts("check");
            Shell.run("rm", "-rf", state.toString()).expect();
        }
    }
}
