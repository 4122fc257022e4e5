package io.skep.provision.adopt;

import io.skep.apitypes.finding.AdoptionFindings;
import io.skep.apitypes.finding.FindingCode;
import io.skep.provision.apply.ProvisionProgress;
import io.skep.provision.plan.AddressPlanner;
import io.skep.provision.ssh.RootShell;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * Finds the apps' TCP ports that other hosts cannot reach. The host's own connections pass neither its input rules nor
 * {@code DOCKER-USER}, so the client is in a temporary network namespace, with an address that is not private.
 */
final class ClosedPortCheck {
    private static final String IPV4 = "198.18.77.1";
    private static final String IPV6 = "2001:db8:5ce9::1";
    private static final Duration TIMEOUT = Duration.ofMinutes(10);

    private ClosedPortCheck() {}

    /** Returns those of the responding ports that are closed to other hosts. */
    static List<AppProbe> closed(RootShell shell, List<AppProbe> responding, ProvisionProgress progress) {
        List<AppProbe> probes = responding.stream()
                .flatMap(probe -> Stream.of(IPV4, IPV6, probe.address())
                        .filter(address -> !address.startsWith("127.") && !address.equals("::1"))
                        .map(address -> new AppProbe(
                                "", "tcp", address, probe.port(), AddressPlanner.withPort(address, probe.port()), "")))
                .distinct()
                .toList();
        try {
            return send(shell, probes).stream()
                    .filter(probe -> !probe.responds())
                    .toList();
        } catch (IOException e) {
            progress.finding(AdoptionFindings.warning(
                    FindingCode.ADOPTION_NETWORK_DIFFERS,
                    "the final check cannot confirm that closed ports stay closed: " + e.getMessage()));
            return List.of();
        }
    }

    /** Fails if one of the formerly closed ports is open now. */
    static void requireClosed(RootShell shell, List<AppProbe> closed) throws IOException {
        List<String> opened = send(shell, closed).stream()
                .filter(AppProbe::responds)
                .map(ClosedPortCheck::describe)
                .toList();
        if (!opened.isEmpty()) {
            throw new IOException("other hosts can now reach what was closed to them: " + String.join(", ", opened)
                    + "; filter these ports in the chain DOCKER-USER, or publish them on 127.0.0.1");
        }
    }

    private static String describe(AppProbe probe) {
        return switch (probe.address()) {
            case IPV4 -> "port " + probe.port();
            case IPV6 -> "port " + probe.port() + " over IPv6";
            default -> probe.describe();
        };
    }

    private static List<AppProbe> send(RootShell shell, List<AppProbe> probes) throws IOException {
        return AppProbe.send(probes, (script, variables) -> {
            Map<String, String> all = new HashMap<>(variables);
            all.putAll(Map.of("SCRIPT", script, "IPV4", IPV4, "IPV6", IPV6));
            return shell.run(AdoptionScripts.load("outside"), all, TIMEOUT);
        });
    }
}
