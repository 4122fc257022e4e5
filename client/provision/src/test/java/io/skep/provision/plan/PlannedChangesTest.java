package io.skep.provision.plan;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.provision.host.FirewallRule;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The steps that {@link ClusterPlanner} chooses. */
final class PlannedChangesTest {
    private final Path directory;

    PlannedChangesTest(@TempDir Path directory) {
        this.directory = directory;
    }

    @Test
    void createsTheClusterOnTheFirstManager() throws IOException {
        ClusterPlan plan = new PlanScenario(directory)
                .host("elm", "", "")
                .host("oak", "role: manager", "")
                .host("ash", "role: manager", "")
                .plan("");

        assertThat(plan.hosts())
                .extracting(host -> host.steps().keySet().toString())
                .containsExactly(
                        "[INSTALL, CONFIGURE, JOIN]", "[INSTALL, CONFIGURE, INIT]", "[INSTALL, CONFIGURE, JOIN]");
        assertThat(plan.steps().values())
                .containsExactly("set the volume policy to pinned", "write the docker contexts lab and lab-HOST");
        assertThat(plan.warnings())
                .containsExactly(
                        "2 managers tolerate no more failures than 1; use an odd number",
                        "with two managers, the cluster needs both: while one is off, a stack's task that crashes or whose node reboots stays down");
        assertThat(plan.contexts())
                .isEqualTo(Map.of(
                        "lab",
                        "tcp://192.168.1.12:2376",
                        "lab-elm",
                        "tcp://192.168.1.11:2376",
                        "lab-oak",
                        "tcp://192.168.1.12:2376",
                        "lab-ash",
                        "tcp://192.168.1.13:2376"));
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            ``                               | node: worker                             | ``
            ``                               | node: worker, labels: {own: x}           | ``
            ``                               | node: worker, missingPackages: [restic]  | ``
            engine: docker                   | node: worker, missingPackages: [runc]    | ``
            ``                               | node: worker, missingPackages: [runc, nftables] | elm: install runc, nftables
            role: manager                    | node: worker                             | elm: promote to manager
            ``                               | node: follower                           | elm: demote to worker
            ``                               | node: removed                            | elm: leave, and join again as a worker at 192.168.1.12
            ``                               | node: removed, state: inactive           | elm: join as a worker at 192.168.1.12, approved for backups, which gives it the repository's key
            ``                               | node: worker, state: null                | elm: start skepd
            ``                               | node: worker, restartPending: true       | elm: restart skepd
            ``                               | node: worker, digest: stale              | elm: install a certificate for 192.168.1.12, elm; restart skepd
            ``                               | node: worker, firewall: ufw              | elm: add 9 rules to ufw
            engine: docker                   | node: worker, firewall: ufw              | elm: add 7 rules to ufw
            ``                               | node: worker, replicationPackages: [drbd-utils, kmod] | elm: install drbd-utils, kmod for replicated volumes
            engine: docker                   | node: worker, replicationPackages: [drbd-utils] | ``
            labels: {disk: ssd}              | node: worker                             | elm: set the labels {disk=ssd}
            daemon: {mtu: 1400, debug: true} | node: worker                             | elm: change debug, mtu in daemon.json; restart skepd
            advertise: 192.168.1.12          | node: worker, advertised: 192.168.1.99   | elm: change swarm-advertise-addr in daemon.json; restart skepd
            engine: docker                   | node: worker, advertised: 192.168.1.99   | elm: leave, and join as a new node at 192.168.1.12, because Docker cannot change its address
            """)
    void changesAConfiguredHost(String entry, String facts, String changes) throws IOException {
        assertThat(String.join(
                        "\n", withLeader().host("elm", entry, facts).plan("").changes()))
                .isEqualTo(changes);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            ``                                       | deb    | [INSTALL, CONFIGURE, JOIN] | [CONTEXTS]
            apt: false                               | tar.gz | [INSTALL, CONFIGURE, JOIN] | [CONTEXTS]
            node: worker, build: earlier, home: /usr/lib/skep | deb    | [UPGRADE]                  | [BACK_UP]
            node: worker, build: earlier, home: /opt/skep | tar.gz | [UPGRADE]                  | [BACK_UP]
            node: worker, interrupted: true          | deb    | [INSTALL]                  | []
            node: worker, interrupted: true, canRollBack: true | deb    | [UPGRADE]                  | [BACK_UP]
            node: worker, interrupted: true, canRollBack: true, state: null | deb    | [ROLL_BACK, CONFIGURE]     | []
            """)
    void installsUpgradesOrRollsBack(String facts, String format, String hostSteps, String clusterSteps)
            throws IOException {
        ClusterPlan plan = withLeader().host("elm", "", facts).plan("");
        HostPlan elm = plan.hosts().getLast();

        assertThat(Objects.requireNonNull(elm.skepPackage()).format()).isEqualTo(format);
        assertThat(elm.steps().keySet()).hasToString(hostSteps);
        assertThat(plan.steps().keySet()).hasToString(clusterSteps);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            volume-policy: pinned                    | ``                                       | ``
            volume-policy: docker                    | cluster: set the volume policy to docker | ``
            backup: {repository: /backups, keep-last: 3} | ``                                       | ``
            backup: {repository: /backups, keep-last: 4} | cluster: schedule backups to /backups    | ``
            backup: {repository: /other}             | cluster: schedule backups to /other      | ``
            lan-domain: lan                          | oak: change lan-domain in daemon.json; restart skepd | with fewer than three managers, the cluster accepts no commands while one restarts; containers keep running / while skepd restarts, DNS lookups in its containers wait, and may fail on a slow host
            """)
    void changesClusterSettings(String topLevel, String changes, String warnings) throws IOException {
        ClusterPlan plan = withLeader().plan(topLevel);

        assertThat(String.join("\n", plan.changes())).isEqualTo(changes);
        assertThat(String.join(" / ", plan.warnings())).isEqualTo(warnings);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            tun0 0.0.0.0/1                    | 10.0.0.0/8
            docker0 10.1.0.0/16               | 10.200.0.0/16
            eth0 10.1.0.0/24                  | 10.200.0.0/16
            eth0 10.200.0.0/15                | 10.202.0.0/16
            wg0 10.0.0.0/8                    | 172.23.0.0/16
            wg0 10.0.0.0/8, wg0 172.16.0.0/12 | 198.18.0.0/16
            """)
    void choosesAnUnroutedAddressPool(String routes, String pool) throws IOException {
        assertThat(new PlanScenario(directory)
                        .host("oak", "role: manager", "routes: [" + routes + "]")
                        .plan("")
                        .addressPool())
                .isEqualTo(pool);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            192.168.1.11/24 | 192.168.1.0/24
            192.168.1.11/32 | 192.168.1.11
            203.0.113.5/24  | 203.0.113.5
            """)
    void opensPortsOnlyToTheOtherNodes(String address, String source) throws IOException {
        ClusterPlan plan = new PlanScenario(directory)
                .host("oak", "role: manager", "firewall: ufw, addresses: [eth0 172.16.0.1/24]")
                .host("elm", "", "addresses: [eth0 " + address + "]")
                .plan("");

        assertThat(plan.hosts().getFirst().rules())
                .containsExactly(
                        new FirewallRule(source, 2376, "tcp"),
                        new FirewallRule(source, 2377, "tcp"),
                        new FirewallRule(source, 2377, "udp"),
                        new FirewallRule(source, 7946, "tcp"),
                        new FirewallRule(source, 7946, "udp"),
                        new FirewallRule(source, 4789, "udp"),
                        new FirewallRule(source, 0, "esp"),
                        new FirewallRule(source, "7800-7899", "tcp"),
                        new FirewallRule(source, 7800, "udp"));
    }

    @ParameterizedTest
    @CsvSource({"'', ''", "127.0.0.1, ''", "192.168.1.50, 192.168.1.50 2376"})
    void aSingleServerOpensOnlyItsApiToARemoteClient(String client, String opened) throws IOException {
        ClusterPlan plan = new PlanScenario(directory)
                .host("oak", "role: manager", "firewall: ufw, client: '" + client + "'")
                .plan("");

        assertThat(plan.hosts().getFirst().rules().stream()
                        .map(rule -> rule.source() + " " + rule.ports())
                        .collect(Collectors.joining()))
                .isEqualTo(opened);
    }

    @Test
    void opensTheReplicaPortsOnlyFromSkepNodesToThoseThatRunTasks() throws IOException {
        ClusterPlan plan = new PlanScenario(directory)
                .host(
                        "oak",
                        "role: manager, daemon: {engine: none}",
                        "firewall: ufw, replicationPackages: [drbd-utils]")
                .host("elm", "", "firewall: ufw")
                .host("box", "engine: docker", "firewall: ufw, addresses: [eth0 203.0.113.5/24]")
                .plan("");

        assertThat(plan.hosts())
                .map(host -> host.rules().stream()
                        .filter(rule -> rule.ports().equals("7800-7899"))
                        .map(FirewallRule::source)
                        .toList()
                        .toString())
                .containsExactly("[]", "[192.168.1.0/24]", "[]");
        assertThat(plan.hosts()).map(HostPlan::installsReplicationPackages).containsExactly(false, true, false);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            fd00::a        | fd00:0:0:0:0:0:0:a      | fd00::a      | [fd00::a]
            fd00::a        | fd00:0:0:0:0:0:0:a%eth9 | fd00::a      | [fd00::a]
            FD00:0000::00A | fd00::a                 | fd00::a      | [fd00::a]
            oak            | fd00:0:0:0:0:0:0:a      | fd00::a      | [fd00::a, oak]
            FD00::A        | 192.168.1.11            | 192.168.1.11 | [fd00::a, 192.168.1.11]
            """)
    void keepsAnAddressHoweverItIsWritten(String listed, String reported, String address, String names)
            throws IOException {
        String facts =
                "node: unreachable, addresses: [eth0 192.168.1.11/24, 'eth0 fd00::a/64'], advertised: '%s', managers: ['%s']"
                        .formatted(reported, AddressPlanner.withPort(reported, 2377));
        HostPlan host = new PlanScenario(directory)
                .host(listed, "role: manager", facts)
                .plan("")
                .hosts()
                .getFirst();

        assertThat(host.address()).isEqualTo(address);
        assertThat(host.certificateNames()).hasToString(names);
        assertThat(host.settings().changedKeys(host.facts().daemon())).isEmpty();
    }

    private PlanScenario withLeader() throws IOException {
        return new PlanScenario(directory).host("oak", "role: manager", "node: leader");
    }
}
