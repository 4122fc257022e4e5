package io.skep.node;

import io.skep.agent.ca.LiveCredentials;
import io.skep.backup.file.StateBackup;
import io.skep.backup.state.LocalBackups;
import io.skep.backup.state.RestoredCluster;
import io.skep.certs.CredentialException;
import io.skep.certs.swarm.CertificateRequest;
import io.skep.certs.swarm.NodeCredentials;
import io.skep.certs.swarm.NodeIdentity;
import io.skep.certs.swarm.RootCertificateAuthority;
import io.skep.control.model.CommandException;
import io.skep.manager.ManagerSettings.Start;
import io.skep.node.SwarmDirectory.Setup;
import io.skep.node.SwarmException.Kind;
import io.skep.raft.RaftSettings;
import io.skep.store.RaftDirectoryState;
import io.skep.wire.Cluster;
import io.skep.wire.NodeRole;
import java.io.IOException;
import java.time.Instant;
import java.util.List;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Both sides of a takeover: a survivor becomes the only manager, and a former manager becomes its worker. Each keeps
 * its node ID, its containers and its data. See docs/internals/raft.md#takeover.
 */
final class ManagerHandover {
    private static final Logger LOG = LoggerFactory.getLogger(ManagerHandover.class);

    private final NodeSettings settings;
    private final SwarmDirectory directory;
    private final RunningNodeFactory nodes;
    private final Consumer<RunningNode> onActive;

    ManagerHandover(
            NodeSettings settings, SwarmDirectory directory, RunningNodeFactory nodes, Consumer<RunningNode> onActive) {
        this.settings = settings;
        this.directory = directory;
        this.nodes = nodes;
        this.onActive = onActive;
    }

    void takeOver(RunningNode before, StateBackup backup, String advertiseAddress) {
        try {
            Setup setup = managerSetup(before, advertiseAddress);
            settings.clock().notBefore(backup.createdAt());
            before.replacement()
                    .ifPresent(last -> settings.clock().notBefore(last.at().plusSeconds(1)));
            Instant now = settings.clock().instant();
            ClusterTakeover first = ClusterTakeover.create(
                    RestoredCluster.takenOverBy(before.nodeId(), backup, now), before.nodeId(), now);
            // A manager keeps the key of its log, which so stays readable until it has been replaced.
            NodeCredentials credentials = first.credentials();
            for (var secret : before.credentials().secrets().entrySet()) {
                credentials = credentials.withSecret(secret.getKey(), secret.getValue());
            }
            if (!credentials.secrets().containsKey(RaftKeys.CURRENT)) {
                credentials = RaftKeys.withNewKey(credentials, nodes.random());
            }
            RaftKeys keys = new RaftKeys(
                    new LiveCredentials(directory.credentials(), credentials, first.unlockKey(), settings.clock()));
            RaftDirectoryState.seed(
                    new RaftSettings(before.nodeId(), setup.advertiseAddress(), directory.stageRaft(), keys),
                    first.state());

            before.close();
            directory.credentials().save(credentials, first.unlockKey());
            directory.replaceRaft();
            directory.saveManagers(List.of());
            RunningNode node = nodes.onlyManager(credentials, first.unlockKey(), setup);
            onActive.accept(node);
            node.runAsOnlyManager(new Start.Restart());
            LOG.warn("swarm: this node has taken over, and is the only manager node.id={}", node.nodeId());
            node.awaitRegistered();
        } catch (CommandException e) {
            throw SwarmErrors.of(e);
        } catch (IOException | CredentialException e) {
            throw new SwarmException(
                    Kind.INTERNAL,
                    "failed to take over: " + e.getMessage() + "; fix that, restart skepd, and try again");
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
            throw new SwarmException(Kind.INTERNAL, "the daemon is shutting down");
        }
    }

    private Setup managerSetup(RunningNode node, String advertiseAddress) throws IOException {
        Setup setup = directory.requireSetup();
        String present = setup.advertiseAddress().isEmpty() ? node.advertisedHost() : setup.advertiseAddress();
        return setup.asOnlyManager(setup.listenAddress(), advertiseAddress.isEmpty() ? present : advertiseAddress);
    }

    /** Stops a superseded manager, and returns the credentials with which it continues as a worker. */
    NodeCredentials becomeWorker(RunningNode node, TakeoverWatch.Successor successor)
            throws IOException, CredentialException {
        LOG.warn(
                "swarm: the node at {} has taken over from this manager, which {}",
                successor.manager().getAddr(),
                successor.removed() ? "was removed, and leaves the swarm" : "rejoins as a worker");
        Cluster cluster = successor.ownState().cluster();
        // It may have changes that the successor lacks. A worker deletes the usual local backups.
        new LocalBackups(settings.dataRoot(), cluster.getId() + ".before-takeover")
                .add(successor.ownState(), node.unlockKey());
        RootCertificateAuthority authority = StateBackup.authority(cluster);
        CertificateRequest request = CertificateRequest.generate();
        Instant now = settings.clock().instant();
        NodeCredentials worker = NodeCredentials.accept(
                authority.trustRoot(),
                authority.sign(
                        request.pem(),
                        new NodeIdentity(node.nodeId(), NodeRole.WORKER, cluster.getId()),
                        ClusterTakeover.validity(cluster),
                        now),
                request,
                now);

        node.close();
        directory.saveManagers(List.of(successor.manager()));
        // First, so that the log is never opened again, whichever certificate a crash leaves.
        directory.saveSetup(directory.requireSetup().withManagerJoined(false));
        directory.credentials().save(worker, null);
        directory.deleteRaft();
        return worker;
    }
}
