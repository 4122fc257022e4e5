package io.skep.provision.host;

import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/** The GlusterFS operations on one Linux host, for the volume {@code skep}. Each can be repeated. */
public final class GlusterHost {
    /**
     * The observed state of GlusterFS on a host.
     *
     * @param serving whether glusterd is running and enabled
     * @param volume the volume's settings, as {@code NAME=VALUE}; empty if the host does not know the volume
     * @param bricks the volume's bricks, as {@code ADDRESS:DIRECTORY}
     * @param service the content of the unit that mounts the volume; empty if there is none
     * @param firewall the rules that {@link #openFirewall} last added
     */
    public record Facts(
            List<String> missingPackages,
            boolean serving,
            Set<String> volume,
            Set<String> bricks,
            String service,
            boolean mounted,
            String firewall) {}

    private final LinuxHost host;

    public GlusterHost(LinuxHost host) {
        this.host = host;
    }

    /** Reads the host's state, and changes nothing. */
    public Facts observe(String mountPoint) throws IOException {
        FactLines lines = new FactLines(host.run(LinuxScript.storageFacts(mountPoint)));
        return new Facts(
                lines.all("missing-package"),
                lines.has("server"),
                Set.copyOf(lines.all("volume")),
                Set.copyOf(lines.all("brick")),
                lines.file("unit"),
                lines.has("mounted"),
                lines.file("firewall").strip());
    }

    /** Installs packages. With a brick directory, also creates that and starts glusterd. */
    public void install(List<String> packages, String brick) throws IOException {
        host.run(LinuxScript.installStorage(packages, brick));
    }

    /** Returns the rules that let clients reach glusterd and the bricks, whose ports it picks at each start. */
    public static String firewallRules(String firewall, List<String> clients) {
        String bricks = firewall.equals("ufw") ? "49152:60999" : "49152-60999";
        return clients.stream()
                .map(client -> client + " 24007 tcp\n" + client + " " + bricks + " tcp")
                .collect(Collectors.joining("\n"));
    }

    /** Adds the result of {@link #firewallRules} to the active firewall. */
    public void openFirewall(String firewall, String link, String rules) throws IOException {
        host.run(LinuxScript.openStorageFirewall(firewall, link, rules));
    }

    /** Creates the volume unless it exists, sets its options and starts it. */
    public void startVolume(List<String> bricks, Map<String, String> options) throws IOException {
        host.run(LinuxScript.startStorageVolume(bricks, options));
    }

    /**
     * Returns the systemd unit that mounts the volume. Unlike an {@code fstab} entry, it retries until a server is up,
     * which is needed after a power loss or a client crash.
     */
    public static String service(List<String> servers, String mountPoint) {
        String sources = servers.stream().map("--volfile-server="::concat).collect(Collectors.joining(" "));
        return """
                # From skep cluster apply.
                [Unit]
                Description=GlusterFS mount for Skep's shared volumes
                Wants=network-online.target
                After=network-online.target glusterd.service
                Before=skepd.service docker.service
                StartLimitIntervalSec=0

                [Service]
                ExecStart=glusterfs --no-daemon --process-name=fuse %1$s --volfile-id=skep %2$s
                ExecStopPost=-umount --lazy --quiet %2$s
                Restart=always
                RestartSec=3
                OOMScoreAdjust=-500

                [Install]
                WantedBy=multi-user.target
                """.formatted(sources, mountPoint);
    }

    /** Installs the result of {@link #service}, and waits for the mount. */
    public void mount(String service, String mountPoint) throws IOException {
        host.run(LinuxScript.mountStorage(service, mountPoint));
    }

    /** Unmounts the volume and removes its unit, if the host has one. */
    public void unmount() throws IOException {
        host.run(LinuxScript.unmountStorage());
    }
}
