package io.skep.e2e.outage;

import static io.skep.e2e.outage.OutageLab.filter;
import static io.skep.e2e.outage.OutageLab.removeFilter;
import static io.skep.e2e.outage.OutageLab.run;

import io.skep.e2e.outage.Scenario.Effect;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.Stream;

/** The faults of one worker's environment. Each meets the same apps, one of each kind. */
final class HostScenarios {
    private static final String TABLE = "fault";

    static final List<Scenario> ALL = List.of(
            firewall("firewall-input", Effect.OUTAGE, "input", """
                    policy drop; ct state established,related accept; iif lo accept; ip protocol icmp accept
                    tcp dport { 2377, 7946 } accept; udp dport { 4789, 7946 } accept"""),
            firewall("firewall-forward", Effect.REPAIRABLE, "forward", "drop"),
            firewall("firewall-vxlan", Effect.OUTAGE, "input", "udp dport 4789 drop"),
            firewall("packet-size", Effect.OUTAGE, "postrouting", "ip daddr '$bystander' meta length > 1300 drop"),
            script(
                    "route-to-node",
                    Effect.OUTAGE,
                    "ip route add blackhole $bystander",
                    "ip route del blackhole $bystander"),
            script(
                    "route-to-device",
                    Effect.OUTAGE,
                    "ip route add blackhole $device",
                    "ip route del blackhole $device"),
            // The rules of wg-quick for AllowedIPs = 0.0.0.0/0.
            script("route-vpn", Effect.REPAIRABLE, """
                    ip link add vpn up type veth peer name vpn-peer
                    ip link set vpn-peer up
                    ip route add default dev vpn table 51820
                    ip rule add not fwmark 51820 table 51820
                    ip rule add table main suppress_prefixlength 0
                    """, """
                    ip rule del table 51820
                    ip rule del table main suppress_prefixlength 0
                    ip link del vpn
                    """),
            scenario("resolver-silent", Effect.OUTAGE, HostScenarios::silenceResolver, HostScenarios::restoreResolver),
            scenario(
                    "resolver-changed",
                    Effect.REPAIRABLE,
                    app -> {
                        OutageLab.useResolver(app.cluster.victim, app.cluster.resolver(2));
                        silenceResolver(app);
                    },
                    HostScenarios::restoreResolver),
            script("disk-full", Effect.OUTAGE, """
                    mountpoint -q $disk
                    fallocate -l 2G $disk/filler || head -c 64M /dev/zero >$disk/filler-rest || true
                    """, "rm $disk/filler*"),
            // Only a client's request writes. Skep does not, because that would keep disks awake.
            script(
                    "disk-frozen",
                    Effect.OUTAGE_UNDER_LOAD,
                    "mountpoint -q $disk; fsfreeze -f $disk",
                    "fsfreeze -u $disk"),
            // The host has its own PID namespace. Skep may have replaced the process by the end of the round.
            script(
                    "proxy-frozen",
                    Effect.REPAIRABLE,
                    "pgrep -f '^[^ ]*haproxy -D' >/run/frozen; kill -STOP $(cat /run/frozen)",
                    "kill -CONT $(cat /run/frozen) || true"),
            scenario(
                    "daemon-frozen",
                    Effect.OUTAGE,
                    app -> app.cluster.victim.pause(),
                    app -> app.cluster.victim.resume()));

    private HostScenarios() {}

    private static List<Entrance> deploy(OutageApp app) {
        return Stream.of(
                        app.part("writer").behave("write").withVolume().routed(),
                        app.part("caller")
                                .behave("resolve")
                                .with("--network=inner")
                                .routed(),
                        app.part("host").behave("resolve").onHostNetwork(),
                        app.part("port").withProbe("3000").published(3000),
                        app.part("elsewhere")
                                .placed("node.hostname==" + app.cluster.bystander.name())
                                .routed(),
                        app.part("device").asDevice())
                .flatMap(List::stream)
                .toList();
    }

    private static Scenario scenario(String name, Effect effect, Consumer<OutageApp> begin, Consumer<OutageApp> undo) {
        return new Scenario(name, effect, true, HostScenarios::deploy, begin, undo);
    }

    private static Scenario firewall(String name, Effect effect, String hook, String rules) {
        return script(name, effect, filter(TABLE, hook, rules), removeFilter(TABLE));
    }

    private static Scenario script(String name, Effect effect, String begin, String undo) {
        return scenario(name, effect, app -> onVictim(app.cluster, begin), app -> onVictim(app.cluster, undo));
    }

    private static void onVictim(OutageLab cluster, String script) {
        run(
                cluster.victim,
                "bystander=%s device=%s disk=%s/data; %s"
                        .formatted(
                                cluster.bystander.address(),
                                cluster.lanHost.address(),
                                cluster.victim.directory(),
                                script));
    }

    private static void silenceResolver(OutageApp app) {
        OutageLab cluster = app.cluster;
        run(
                cluster.lanHost,
                filter(
                        TABLE,
                        "input",
                        "ip saddr " + cluster.victim.address() + " ip daddr " + cluster.resolver(1) + " drop"));
    }

    private static void restoreResolver(OutageApp app) {
        run(app.cluster.lanHost, removeFilter(TABLE));
        OutageLab.useResolver(app.cluster.victim, app.cluster.resolver(1));
    }
}
