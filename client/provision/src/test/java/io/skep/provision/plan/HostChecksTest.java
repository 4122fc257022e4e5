package io.skep.provision.plan;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The problems that stop a plan. In each row, the host elm is listed beside the running manager oak. */
final class HostChecksTest {
    private final Path directory;

    HostChecksTest(@TempDir Path directory) {
        this.directory = directory;
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            ``                                       | ``
            ``                                       | clock: 30
            ``                                       | clock: -30
            ``                                       | glibc: '2.38'
            ``                                       | glibc: '2.36', node: worker
            engine: docker                           | glibc: '2.36', build: 27.0.1
            ``                                       | kernel: 5.6.0
            ``                                       | kernel: 5.10.0-rpi
            ``                                       | ports: {2377/tcp: nginx}
            ``                                       | running: [skepd], ports: {2376/tcp: java, 4789/udp: ''}
            ``                                       | node: worker, ports: {7946/udp: java}
            ``                                       | routes: [tun0 0.0.0.0/1]
            ``                                       | settings: {bridge: br0, fixed-cidr: 192.168.1.128/25}
            ``                                       | dockerd: [docker.service], beside: true
            engine: docker                           | build: 27.0.1, enabled: [docker.service, docker.socket]
            daemon: {engine: none}                   | missingModules: [vxlan]
            engine: docker                           | build: 20.10.0, architecture: armv7l, kernel: 4.19.0
            engine: docker                           | build: 27.0.1, windows: true, systemd: false
            engine: docker, daemon: {firewall-backend: iptables} | build: 29.7.2, settings: {firewall-backend: nftables}
            engine: docker | build: 29.7.2, settings: {firewall-backend: nftables, iptables: false}
            engine: docker | build: 29.7.2, settings: {firewall-backend: nftables, features: {swarm-nftables: true}}
            engine: docker | build: 29.7.2, command: dockerd --firewall-backend=nftables --feature swarm-nftables
            engine: docker, daemon: {live-restore: false} | build: 27.0.1, settings: {live-restore: true}
            """)
    void accepts(String entry, String facts) throws IOException {
        assertThat(problems(entry, facts)).isEmpty();
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            ``             | systemd: false                           | Debian does not run systemd; install this node manually
            ``             | clock: 31                                | its clock is 31 s ahead of this computer's (limit: 30 s); synchronize it: timedatectl set-ntp true
            ``             | clock: -31                               | its clock is 31 s behind this computer's (limit: 30 s); synchronize it: timedatectl set-ntp true
            ``             | addresses: [docker0 172.17.0.1/16]       | it has no network address; set "advertise"
            ``             | missingModules: [vxlan, veth]            | kernel 6.1.0 lacks the modules vxlan, veth; install them (Ubuntu on a Raspberry Pi: linux-modules-extra-raspi)
            role: manager  | node: follower, state: locked            | the manager is locked; run skep swarm unlock there
            ``             | windows: true, build: 27.0.1             | Skep does not run on Windows; set "engine: docker"
            ``             | windows: true                            | a Windows host needs Docker Engine as the service "docker", which Docker Desktop does not provide; install Docker Engine, and list the host as a worker with "engine: docker"
            engine: docker | windows: true                            | a Windows host needs Docker Engine as the service "docker", which Docker Desktop does not provide; install Docker Engine, and list the host as a worker with "engine: docker"
            engine: docker | windows: true, build: 27.0.1, clock: 31  | its clock is 31 s ahead of this computer's (limit: 30 s); synchronize it: w32tm /resync
            engine: docker | windows: true, build: 27.0.1, hostname: OAK | it has the same host name as oak (oak); rename it in PowerShell: Rename-Computer -NewName NAME -Restart
            engine: docker | windows: true, build: 27.0.1, machineId: id-oak | it has the same machine ID as oak (id-oak); list each host once; give a cloned virtual machine a new BIOS UUID in its hypervisor
            ``             | architecture: armv7l                     | unsupported architecture armv7l: Skep needs 64-bit x64 or ARM64; use "engine: docker"
            ``             | architecture: arm64                      | no Skep package for arm64 found; download one from a release or build it, and name it or its directory with --package
            ``             | glibc: '2.36'                            | glibc 2.36 is too old: skep.deb needs 2.38 or newer; upgrade the operating system, or name a package built for it with --package
            ``             | glibc: '2.36', node: worker, build: earlier | glibc 2.36 is too old: skep.deb needs 2.38 or newer; upgrade the operating system, or name a package built for it with --package
            ``             | kernel: 5.5.19                           | kernel 5.5.19 is too old: Skep needs 5.6 or newer
            ``             | glibc: musl                              | its C library is musl, but skep.deb needs glibc; use a distribution with glibc, or "engine: docker"
            ``             | dockerd: [docker.service], enabled: [docker.socket] | Docker is running (docker.service, docker.socket), and Skep needs its socket; move its containers and data into Skep with skep cluster adopt, set "engine: docker" to keep it, or stop it and its containers: systemctl disable --now docker.service docker.socket
            ``             | node: worker, enabled: [docker.socket]   | Docker is stopped, but enabled (docker.socket), and Skep needs its socket; move its containers and data into Skep with skep cluster adopt, set "engine: docker" to keep it, or stop it and its containers: systemctl disable --now docker.socket
            ``             | dockerd: [snap.docker.dockerd.service]   | Docker is running (snap.docker.dockerd.service), and Skep needs its socket; stop it and its containers: snap stop --disable docker
            ``             | dockerd: ['812']                         | Docker is running (process 812), and Skep needs its socket; stop it and its containers: kill 812
            engine: docker | build: 27.0.1, dockerd: [moby.service]   | Docker runs as moby.service, but only docker.service can be configured; replace it with the package docker.io or docker-ce, or leave the host out of the file and use docker swarm join
            engine: docker | ``                                       | Docker Engine is not installed as a service; install it, or set "engine: skep"
            engine: docker | build: 19.03.15                          | Docker Engine 19.03.15 is too old: a worker needs 20.10 or newer
            engine: docker | build: 27.0.1, running: [skepd]          | Skep is running; set "engine: skep", or uninstall it
            engine: docker | build: 27.0.1, settings: {live-restore: true} | Docker cannot join a swarm with live-restore; set "live-restore: false" in the host's daemon settings
            engine: docker | build: 29.7.2, settings: {firewall-backend: nftables} | Docker cannot join a swarm with its nftables backend; set "firewall-backend: iptables" in the host's daemon settings
            engine: docker | build: 29.7.2, command: dockerd --firewall-backend nftables | Docker cannot join a swarm with its nftables backend; remove --firewall-backend from the flags of docker.service, and restart it
            engine: docker | build: 27.0.1, node: follower            | it is a manager of a Docker swarm; take that over with skep cluster adopt, or leave it
            ``             | ports: {2376/tcp: java}                  | port 2376/tcp is in use by java; stop that program
            ``             | ports: {4789/udp: ''}                    | port 4789/udp is in use; stop that program
            role: manager  | ports: {2377/tcp: nginx}                 | port 2377/tcp is in use by nginx; stop that program
            ``             | routes: [wg0 10.0.0.0/16]                | its network 10.0.0.0/16 overlaps 10.0.0.0/24 of the overlay network ingress; create that network again with another --subnet
            ``             | settings: {default-address-pools: [{base: 192.168.0.0/16}]} | 192.168.0.0/16 in its daemon settings overlaps its network 192.168.1.0/24; choose another subnet
            ``             | settings: {bip: wide}                    | invalid subnet "wide" in its daemon settings
            ``             | addresses: [eth0 192.168.2.5/24, docker0 192.168.1.1/24] | the subnet 192.168.1.0/24 of docker0 contains the address of oak; remove that network, or move it with bip or default-address-pools
            ``             | hostname: OAK                            | it has the same host name as oak (oak); rename one: hostnamectl set-hostname NAME
            ``             | machineId: id-oak                        | it has the same machine ID as oak (id-oak); list each host once; on a cloned disk run: rm /etc/machine-id && systemd-machine-id-setup
            ``             | addresses: [eth0 192.168.1.11/24]        | it has the same address as oak (192.168.1.11); set "advertise" to the address that the other nodes reach
            ``             | node: worker, nodeId: oak                | it has the same node ID as oak (oak); on the clone run: skep swarm leave --force (with Docker Engine: docker swarm leave)
            ``             | node: removed, swarmCa: other            | it is in another swarm; run skep swarm leave there (with Docker Engine: docker swarm leave), or remove it from the file
            ``             | clientCa: other                          | its API trusts a CA that is not on this computer; get it with skep cluster connect, name that CA's directory with --certs, or lock out its clients with --replace-ca
            """)
    void rejects(String entry, String facts, String problem) throws IOException {
        assertThat(problems(entry, facts)).containsExactly("elm: " + problem);
    }

    private List<String> problems(String entry, String facts) throws IOException {
        return new PlanScenario(directory)
                .host("oak", "role: manager", "node: leader")
                .host("elm", entry, facts)
                .plan("")
                .problems();
    }
}
