package io.skep.provision.host;

import io.skep.common.network.Subnet;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/**
 * The observed state of a host, apart from its daemon.
 *
 * @param architecture {@code x64}, {@code arm64}, or what the host calls another one
 * @param glibc the version of the GNU C library, or {@code musl}; empty if unknown
 * @param clockOffset how far the host's clock is ahead of this computer's
 * @param sshAddress the host's end of the ssh connection; empty if unknown
 * @param sshClient the other end; empty if the command runs on the host
 * @param addresses with their prefix lengths
 * @param routes IPv4, without the default route
 * @param listeners the name of the process on each port, by keys such as {@code 2377/tcp} and, on Linux, also
 *     {@code 127.0.0.53:53/udp}
 * @param missingPackages Debian's names of the programs that Skep uses and the host lacks
 * @param replicationPackages the missing packages for replicated volumes that apt can install
 * @param firewall the name of the active firewall; empty if there is none
 * @param runningUnits those of {@code skepd} and {@code docker} that are running
 */
public record MachineFacts(
        boolean windows,
        String hostname,
        String machineId,
        String operatingSystem,
        String architecture,
        String kernel,
        String glibc,
        boolean systemd,
        boolean apt,
        Duration clockOffset,
        String sshAddress,
        String sshClient,
        List<LinkSubnet> addresses,
        List<LinkSubnet> routes,
        Map<String, String> listeners,
        List<String> missingModules,
        List<String> missingPackages,
        List<String> replicationPackages,
        String firewall,
        Set<FirewallRule> firewallRules,
        Set<String> runningUnits,
        DockerPresence docker) {
    /** An address or a route of a network interface. */
    public record LinkSubnet(String link, Subnet subnet) {
        /** Returns whether Skep or Docker created the interface. */
        public boolean isForContainers() {
            return link.matches("docker.*|skep.*|br-[0-9a-z]{12}|veth.*|vEthernet \\(nat\\)");
        }

        public String address() {
            return Subnet.text(subnet.address());
        }
    }

    /** Returns the host name in lower case, with only the characters that a file or a docker context may have. */
    public String safeName() {
        String name = hostname.toLowerCase(Locale.ROOT).replaceAll("[^a-z0-9.-]", "-");
        String valid = name.matches("(?!ca$)[a-z0-9](.*[a-z0-9])?") ? name : "host-" + name + "0";
        return valid.substring(0, Math.min(valid.length(), 63));
    }

    /** Returns the facts as they will be once dockerd has stopped. The ports of its containers stay in use. */
    public MachineFacts withoutDocker() {
        Map<String, String> others = new HashMap<>(listeners);
        others.remove("2376/tcp", "dockerd");
        return new MachineFacts(
                windows,
                hostname,
                machineId,
                operatingSystem,
                architecture,
                kernel,
                glibc,
                systemd,
                apt,
                clockOffset,
                sshAddress,
                sshClient,
                addresses,
                routes,
                others,
                missingModules,
                missingPackages,
                replicationPackages,
                firewall,
                firewallRules,
                runningUnits,
                new DockerPresence(List.of(), List.of(), docker.besideSkep(), false));
    }

    public boolean owns(String address) {
        return addresses.stream().anyMatch(own -> own.address().equals(address));
    }

    /**
     * Returns the name of the process that keeps another from binding an address and port; it is empty if unknown.
     *
     * @param port such as {@code 53/udp}
     */
    public Optional<String> listenerAt(String address, String port) {
        Stream<String> conflicting = address.contains(":")
                ? Stream.of("[" + address + "]", "[::]", "*")
                : Stream.of(address, "[::ffff:" + address + "]", "0.0.0.0", "*");
        return conflicting
                .flatMap(each -> Stream.ofNullable(listeners.get(each + ":" + port)))
                .findFirst();
    }
}
