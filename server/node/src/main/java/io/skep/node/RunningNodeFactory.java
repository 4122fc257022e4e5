package io.skep.node;

import io.skep.agent.ca.LiveCredentials;
import io.skep.agent.transport.KnownManagers;
import io.skep.certs.CredentialException;
import io.skep.certs.swarm.NodeCredentials;
import io.skep.certs.swarm.UnlockKey;
import io.skep.node.SwarmDirectory.Setup;
import io.skep.wire.Peer;
import java.io.IOException;
import java.security.SecureRandom;
import java.util.Comparator;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Creates the {@link RunningNode} of a node that founds, joins or returns to a swarm. */
final class RunningNodeFactory {
    private static final Logger LOG = LoggerFactory.getLogger(RunningNodeFactory.class);

    private final NodeRunner runner;
    private final NodeSettings settings;
    private final SwarmDirectory directory;
    private final AccessRulesFile rules;
    private final SecureRandom random = new SecureRandom();

    RunningNodeFactory(NodeRunner runner, NodeSettings settings, SwarmDirectory directory, AccessRulesFile rules) {
        this.runner = runner;
        this.settings = settings;
        this.directory = directory;
        this.rules = rules;
    }

    SecureRandom random() {
        return random;
    }

    /** Creates the node with its stored setup and managers. */
    RunningNode resume(NodeCredentials credentials, @Nullable UnlockKey unlockKey)
            throws IOException, CredentialException {
        Setup setup = directory
                .setup()
                .orElseThrow(() -> new IOException("skep-state.json is missing from the swarm directory; restore it,"
                        + " or leave the swarm with --force and join again"));
        directory.settleRaft();
        KnownManagers known = new KnownManagers(random);
        for (Peer peer : storedManagers()) {
            known.observe(peer, KnownManagers.WEIGHT_GOOD);
        }
        for (String hint : settings.managerHints()) {
            known.observe(Peer.newBuilder().setAddr(hint).build(), KnownManagers.WEIGHT_GOOD);
        }
        return new RunningNode(runner, settings, directory, rules, live(credentials, unlockKey), known, setup, true);
    }

    /** Stores the setup of a cluster's only manager, and creates that node. */
    RunningNode onlyManager(NodeCredentials credentials, @Nullable UnlockKey unlockKey, Setup setup)
            throws IOException, CredentialException {
        directory.saveSetup(setup);
        KnownManagers known = new KnownManagers(random);
        known.observe(
                Peer.newBuilder()
                        .setNodeId(credentials.identity().nodeId())
                        .setAddr(setup.advertiseAddress())
                        .build(),
                KnownManagers.WEIGHT_GOOD);
        return new RunningNode(runner, settings, directory, rules, live(credentials, unlockKey), known, setup, false);
    }

    /** Stores the setup of a node and the manager that it has joined, and creates that node. */
    RunningNode joined(NodeCredentials credentials, @Nullable UnlockKey unlockKey, Setup setup, String managerAddress)
            throws IOException, CredentialException {
        directory.saveSetup(setup);
        KnownManagers known = new KnownManagers(random);
        known.observe(Peer.newBuilder().setAddr(managerAddress).build(), KnownManagers.WEIGHT_GOOD);
        directory.saveManagers(known.all());
        return new RunningNode(runner, settings, directory, rules, live(credentials, unlockKey), known, setup, false);
    }

    /** The list is only a cache: a manager has the others in its log, and a worker searches for them by name. */
    private List<Peer> storedManagers() {
        try {
            return directory.managers();
        } catch (IOException e) {
            LOG.warn("swarm: ignoring the stored manager addresses: {}", e.getMessage());
            return List.of();
        }
    }

    private LiveCredentials live(NodeCredentials credentials, @Nullable UnlockKey unlockKey) {
        credentials.root().certificates().stream()
                .map(root -> root.getNotBefore().toInstant())
                .min(Comparator.naturalOrder())
                .ifPresent(settings.clock()::notBefore);
        return new LiveCredentials(directory.credentials(), credentials, unlockKey, settings.clock());
    }
}
