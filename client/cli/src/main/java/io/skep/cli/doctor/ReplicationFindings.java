package io.skep.cli.doctor;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.Finding.Severity;
import io.skep.apitypes.finding.FindingCode;
import io.skep.cli.engine.DaemonClient;
import io.skep.config.Configuration;
import io.skep.provision.host.ReplicationFacts;
import java.io.IOException;
import java.net.InetAddress;
import java.net.NetworkInterface;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** The checks of {@code skep doctor} for replicated volumes. They are warnings only on a host that has a replica. */
final class ReplicationFindings {
    private static final String SUBJECT = "replication";
    private static final int TIMEOUT_SECONDS = 3;

    private ReplicationFindings() {}

    /** Returns the findings, given the value of {@code DOCKER_HOST}. */
    static List<Finding> of(Configuration configuration, @Nullable String dockerHost) {
        List<String> sockets = ConditionFindings.sockets(configuration.hosts(), dockerHost);
        // ConditionFindings reports a hung daemon, so a timeout is ignored here.
        String link = CompletableFuture.supplyAsync(() -> advertisedLink(sockets), Thread::startVirtualThread)
                .completeOnTimeout("", TIMEOUT_SECONDS, TimeUnit.SECONDS)
                .join();
        try {
            return of(ReplicationFacts.ofThisHost(configuration.dataRoot(), link));
        } catch (IOException e) {
            return List.of(DoctorFindings.warn(
                    FindingCode.HOST_CHECK_SKIPPED, SUBJECT, "failed to check this host: " + e.getMessage(), ""));
        }
    }

    static List<Finding> of(ReplicationFacts facts) {
        if (facts.drawbacks().isEmpty()) {
            return List.of(DoctorFindings.ok(SUBJECT, "DRBD 8.4 and drbd-utils are installed"));
        }
        return facts.drawbacks().stream()
                .map(drawback -> facts.hasReplicas()
                        ? DoctorFindings.warn(code(drawback), SUBJECT, drawback.message(), drawback.fix())
                        : DoctorFindings.of(
                                code(drawback),
                                Severity.NOTICE,
                                SUBJECT,
                                "optional: " + drawback.message(),
                                drawback.fix()))
                .toList();
    }

    private static FindingCode code(ReplicationFacts.Drawback drawback) {
        return switch (drawback) {
            case NO_MODULE -> FindingCode.HOST_DRBD_MISSING;
            case OTHER_MODULE -> FindingCode.HOST_DRBD_VERSION;
            case LARGE_PAGES, NO_DEVICE -> FindingCode.HOST_DRBD_UNUSABLE;
            case NO_TOOLS -> FindingCode.HOST_DRBD_TOOLS_MISSING;
            case SD_CARD -> FindingCode.HOST_REPLICAS_ON_SD_CARD;
            case WIFI -> FindingCode.HOST_REPLICAS_OVER_WIFI;
        };
    }

    /** Returns the interface that has the node's address in its cluster, or an empty string. */
    private static String advertisedLink(List<String> sockets) {
        for (String socket : sockets) {
            try {
                String address = new DaemonClient(socket).api().get("/info").text("Swarm", "NodeAddr");
                NetworkInterface link = NetworkInterface.getByInetAddress(InetAddress.ofLiteral(address));
                return link == null ? "" : link.getName();
            } catch (IOException | IllegalArgumentException _) {
                // A stale socket, one that this user may not open, or a node that is in no cluster.
            }
        }
        return "";
    }
}
