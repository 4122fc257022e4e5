package io.skep.provision.host;

import io.skep.common.json.JsonView;
import java.io.IOException;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** A call of one of this package's shell scripts. The factory methods map typed arguments to the script's variables. */
final class LinuxScript {
    private final String text;
    private final Map<String, String> variables = new HashMap<>();

    private LinuxScript(String text) {
        this.text = text;
    }

    static LinuxScript readSettings(LinuxDaemon daemon) throws IOException {
        return load("read").set("FILE", daemon.settingsFile());
    }

    static LinuxScript daemonFacts(LinuxDaemon daemon, JsonView settings) throws IOException {
        return load("daemon").set("CLIENT_CA", settings.text("tlscacert")).set("DATA_ROOT", daemon.dataRoot(settings));
    }

    static LinuxScript tryOverlay(String dataRoot) throws IOException {
        return load("overlay").set("DATA_ROOT", dataRoot);
    }

    static LinuxScript openFirewall(MachineFacts machine, String link, List<FirewallRule> rules) throws IOException {
        return load("firewall")
                .set("FIREWALL", machine.firewall())
                .set("LINK", link)
                .set("RULES", FirewallRule.lines(rules));
    }

    static LinuxScript configure(DaemonFiles files, String dropIn, boolean restart) throws IOException {
        return load("configure")
                .set("CA", files.ca())
                .set("CERTIFICATE", files.certificate())
                .set("KEY", files.key())
                .set("DAEMON_JSON", files.settingsText())
                .set("MANAGED", files.managedText())
                .set("DROP_IN", dropIn)
                .set("RESTART", restart);
    }

    static LinuxScript request(String address, int port, String line) throws IOException {
        return load("request")
                .set("ADDRESS", address)
                .set("PORT", Integer.toString(port))
                .set("LINE", line);
    }

    static LinuxScript reach(Collection<PeerResponses.PeerPort> ports) throws IOException {
        return load("reach")
                .set(
                        "TARGETS",
                        String.join(
                                "\n",
                                ports.stream().map(PeerResponses.PeerPort::line).toList()));
    }

    static LinuxScript neighbor(String address) throws IOException {
        return load("neighbor").set("ADDRESS", address);
    }

    static LinuxScript bootId() throws IOException {
        return load("read").set("FILE", "/proc/sys/kernel/random/boot_id");
    }

    static LinuxScript reboot(String bootId) throws IOException {
        return load("reboot").set("BOOT_ID", bootId);
    }

    static LinuxScript sync() throws IOException {
        return load("sync");
    }

    static LinuxScript powerOff() throws IOException {
        return load("power-off");
    }

    static LinuxScript upgradeSystem() throws IOException {
        return load("packages", "upgrade-system");
    }

    static LinuxScript forget() throws IOException {
        return load("forget");
    }

    static LinuxScript socketAccess() throws IOException {
        return load("socket-access");
    }

    static LinuxScript grantSocketAccess(String group) {
        return new LinuxScript("gpasswd --add \"$SUDO_USER\" \"$GROUP\"\n").set("GROUP", group);
    }

    /** Reads the package from standard input. */
    static LinuxScript upload(SkepPackage file) throws IOException {
        return load("upload").set("FORMAT", file.format()).set("SHA256", file.sha256());
    }

    static LinuxScript install(SkepPackage file, List<String> dependencies) throws IOException {
        return load("packages", "install")
                .set("FORMAT", file.format())
                .set("BUILD", file.build())
                .set("PACKAGES", dependencies);
    }

    static LinuxScript installDependencies(List<String> dependencies) throws IOException {
        return new LinuxScript(HostScripts.load("packages") + "lock\ninstall_dependencies\n")
                .set("PACKAGES", dependencies);
    }

    static LinuxScript replicationFacts(String dataRoot, String link) throws IOException {
        return load("replication-trial", "replication-facts")
                .set("LOAD", "false")
                .set("ROOT", "")
                .set("DATA_ROOT", dataRoot)
                .set("LINK", link);
    }

    static LinuxScript installReplicationPackages() throws IOException {
        return load("packages", "replication-packages", "replication-trial", "replication-install")
                .set("ROOT", "");
    }

    static LinuxScript requireDrbdInNextKernel() throws IOException {
        return load("packages", "replication-kernel").set("ROOT", "");
    }

    static LinuxScript closeReplicaPorts(String firewall) throws IOException {
        return load("replication-close").set("FIREWALL", firewall).set("PORTS", FirewallRule.REPLICA_PORTS);
    }

    static LinuxScript packTools(boolean withPrograms) throws IOException {
        return load("tools-pack").set("PROGRAMS", withPrograms);
    }

    /** Reads the output of {@link #packTools}. */
    static LinuxScript unpackTools() throws IOException {
        return load("tools-unpack");
    }

    static LinuxScript findCompose() {
        return new LinuxScript("docker compose version 2>/dev/null || true\n");
    }

    static LinuxScript commit() throws IOException {
        return load("commit");
    }

    static LinuxScript rollBack() throws IOException {
        return load("rollback");
    }

    static LinuxScript uninstall(DaemonFacts skep, boolean deleteVolumes) throws IOException {
        return load("before-removal", "uninstall")
                .set("DATA_ROOT", LinuxDaemon.SKEP.dataRoot(skep.settings()))
                .set("VOLUMES", deleteVolumes);
    }

    static LinuxScript storageFacts(String mountPoint) throws IOException {
        return load("storage-facts").set("MOUNT", mountPoint);
    }

    static LinuxScript installStorage(List<String> packages, String brick) throws IOException {
        return load("packages", "storage-install").set("PACKAGES", packages).set("BRICK", brick);
    }

    static LinuxScript openStorageFirewall(String firewall, String link, String rules) throws IOException {
        return load("firewall", "storage-firewall")
                .set("FIREWALL", firewall)
                .set("LINK", link)
                .set("RULES", rules);
    }

    static LinuxScript startStorageVolume(List<String> bricks, Map<String, String> options) throws IOException {
        List<String> lines = options.entrySet().stream()
                .map(option -> option.getKey() + " " + option.getValue())
                .toList();
        return load("storage-volume").set("BRICKS", bricks).set("OPTIONS", String.join("\n", lines));
    }

    static LinuxScript mountStorage(String service, String mountPoint) throws IOException {
        return load("storage-mount").set("SERVICE", service).set("MOUNT", mountPoint);
    }

    static LinuxScript unmountStorage() throws IOException {
        return load("storage-remove");
    }

    String text() {
        return text;
    }

    /** Returns the script's own variables, plus those that identify the daemon. */
    Map<String, String> variables(LinuxDaemon daemon) {
        Map<String, String> all = new HashMap<>(variables);
        all.put("UNIT", daemon.unit());
        all.put("CONFIG_DIR", daemon.configDirectory());
        return all;
    }

    private static LinuxScript load(String... names) throws IOException {
        return new LinuxScript(HostScripts.load(names));
    }

    private LinuxScript set(String name, String value) {
        variables.put(name, value);
        return this;
    }

    private LinuxScript set(String name, boolean value) {
        return set(name, value ? "yes" : "");
    }

    private LinuxScript set(String name, List<String> words) {
        return set(name, String.join(" ", words));
    }
}
