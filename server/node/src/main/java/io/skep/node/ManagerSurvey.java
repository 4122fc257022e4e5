package io.skep.node;

import io.grpc.ManagedChannel;
import io.grpc.StatusRuntimeException;
import io.skep.agent.ca.LiveCredentials;
import io.skep.agent.transport.KnownManagers;
import io.skep.agent.transport.ManagerChannels;
import io.skep.wire.DescribeTakeoverRequest;
import io.skep.wire.DescribeTakeoverResponse;
import io.skep.wire.ManagerTakeoversGrpc;
import io.skep.wire.Peer;
import java.io.IOException;
import java.time.Duration;
import java.util.Collection;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Asks the other managers of this cluster whether they have a quorum, and whether one has taken over. Thread-safe. */
final class ManagerSurvey {
    private static final Logger LOG = LoggerFactory.getLogger(ManagerSurvey.class);
    private static final Duration TIMEOUT = Duration.ofSeconds(5);

    /** The response of a manager, which its certificate has identified. */
    record Answer(Peer manager, DescribeTakeoverResponse response) {}

    private final NodeSettings settings;
    private final LiveCredentials credentials;
    private final KnownManagers known;

    ManagerSurvey(NodeSettings settings, LiveCredentials credentials, KnownManagers known) {
        this.settings = settings;
        this.credentials = credentials;
        this.known = known;
    }

    /** Returns the addresses at which the node has last seen other managers, and those of daemon.json. */
    Set<String> knownAddresses() {
        Set<String> addresses = new LinkedHashSet<>(settings.managerHints());
        known.all().stream()
                .filter(peer -> !peer.getNodeId().equals(nodeId()))
                .forEach(peer -> addresses.add(peer.getAddr()));
        return addresses;
    }

    private String nodeId() {
        return credentials.current().identity().nodeId();
    }

    List<Answer> ask(Collection<String> addresses) throws InterruptedException {
        List<Answer> answers = new CopyOnWriteArrayList<>();
        if (!addresses.isEmpty()) {
            new ManagerFinder(credentials.tls()).search(addresses, List.of(), manager -> {
                if (!manager.getNodeId().equals(nodeId())) {
                    answers.add(new Answer(manager, describe(manager.getAddr())));
                }
            });
        }
        return answers;
    }

    /** A manager that does not say counts as part of a quorum. */
    private DescribeTakeoverResponse describe(String address) {
        try {
            ManagedChannel channel = new ManagerChannels(settings.version(), "", settings.clock())
                    .forRenewal(address, credentials.tls());
            try {
                return ManagerTakeoversGrpc.newBlockingStub(channel)
                        .withDeadlineAfter(TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)
                        .describe(DescribeTakeoverRequest.newBuilder()
                                .setNodeId(nodeId())
                                .build());
            } finally {
                channel.shutdownNow();
            }
        } catch (IOException | StatusRuntimeException e) {
            LOG.debug("swarm: the manager at {} has not described itself: {}", address, e.getMessage());
            return DescribeTakeoverResponse.newBuilder().setHasLeader(true).build();
        }
    }
}
