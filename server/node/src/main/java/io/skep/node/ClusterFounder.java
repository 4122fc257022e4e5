package io.skep.node;

import io.skep.certs.CredentialException;
import io.skep.certs.Identifiers;
import io.skep.certs.swarm.NodeCredentialStore.Stored;
import io.skep.certs.swarm.NodeCredentials;
import io.skep.certs.swarm.UnlockKey;
import io.skep.control.model.CommandException;
import io.skep.manager.ManagerSettings.Start;
import io.skep.node.SwarmAddresses.HostPort;
import io.skep.node.SwarmDirectory.Setup;
import io.skep.node.SwarmException.Kind;
import io.skep.node.SwarmNode.InitRequest;
import io.skep.node.SwarmNode.RestoreRequest;
import java.io.IOException;
import java.net.InetAddress;
import java.time.Instant;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Makes this node the only manager of a cluster: a new one, a restored one, or one that has lost its quorum. */
final class ClusterFounder {
    private static final int DATA_PATH_PORT_DEFAULT = 4789;
    private static final int DATA_PATH_PORT_MIN = 1024;
    private static final int DATA_PATH_PORT_MAX = 49_151;

    /** The keys of a cluster's first manager, and how it gets its state. */
    private record FirstManager(
            NodeCredentials credentials, @Nullable UnlockKey unlockKey, Starter starter) {
        interface Factory {
            FirstManager create() throws CredentialException;
        }

        interface Starter {
            void start(RunningNode node) throws IOException, CredentialException;
        }
    }

    private final NodeSettings settings;
    private final SwarmDirectory directory;
    private final RunningNodeFactory nodes;
    private final Consumer<RunningNode> onActive;
    private final Runnable deleteState;

    ClusterFounder(
            NodeSettings settings,
            SwarmDirectory directory,
            RunningNodeFactory nodes,
            Consumer<RunningNode> onActive,
            Runnable deleteState) {
        this.settings = settings;
        this.directory = directory;
        this.nodes = nodes;
        this.onActive = onActive;
        this.deleteState = deleteState;
    }

    String init(InitRequest request) {
        InitRequest complete = withDataPathPort(request);
        Setup setup = firstSetup(request.listenAddress(), request.advertiseAddress(), request.dataPathAddress());
        return startFirstManager(setup, () -> {
            ClusterBootstrap first =
                    ClusterBootstrap.create(complete, settings.clock().instant(), nodes.random());
            return new FirstManager(
                    first.credentials(),
                    first.unlockKey(),
                    node -> node.role().startManager(new Start.Bootstrap(first.cluster())));
        });
    }

    /** Returns the node's ID, or the empty string after a dry run. */
    String restore(RestoreRequest request) {
        Setup setup = firstSetup(request.listenAddress(), request.advertiseAddress(), request.dataPathAddress());
        if (request.dryRun()) {
            return "";
        }
        return startFirstManager(setup, () -> {
            settings.clock().notBefore(request.notBefore());
            Instant now = settings.clock().instant();
            ClusterTakeover first =
                    ClusterTakeover.create(request.state().apply(now), Identifiers.next(nodes.random()), now);
            return new FirstManager(
                    first.credentials(), first.unlockKey(), node -> node.role().startManagerWith(first.state()));
        });
    }

    /** Makes this manager the only one of its cluster, with all the state that it has. */
    String forceNewCluster(RunningNode before, InitRequest request) {
        try {
            Setup setup = directory.requireSetup();
            Setup next = setup.asOnlyManager(
                    request.listenAddress().isEmpty() ? setup.listenAddress() : request.listenAddress(),
                    request.advertiseAddress().isEmpty() ? setup.advertiseAddress() : request.advertiseAddress());
            UnlockKey unlockKey = before.unlockKey();
            before.close();
            NodeCredentials credentials = switch (directory.credentials().load(unlockKey)) {
                case Stored.Ready ready -> ready.credentials();
                case Stored.Absent nothing -> throw new IOException("the node certificate is missing");
                case Stored.Locked locked -> throw new IOException("the node key is locked");
            };
            RunningNode node = nodes.onlyManager(credentials, unlockKey, next);
            onActive.accept(node);
            node.runAsOnlyManager(new Start.ForceNewCluster());
            node.awaitRegistered();
            return node.nodeId();
        } catch (CommandException e) {
            throw SwarmErrors.of(e);
        } catch (CredentialException e) {
            throw new SwarmException(Kind.INTERNAL, String.valueOf(e.getMessage()));
        } catch (IOException e) {
            throw managerFailed(e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new SwarmException(Kind.INTERNAL, "the daemon is shutting down");
        }
    }

    private Setup firstSetup(String listenAddress, String advertiseAddress, String dataPathAddress) {
        SwarmAddresses addresses = SwarmAddresses.ofHost();
        HostPort listen = addresses.listen(listenAddress);
        HostPort advertise = addresses.advertise(advertiseAddress, settings.defaultAdvertiseAddress(), listen);
        String dataPath = addresses
                .dataPath(dataPathAddress)
                .map(InetAddress::getHostAddress)
                .orElse("");
        return new Setup(
                listen.toString(), advertise.toString(), SwarmAddresses.isLocal(advertise.host()), dataPath, false);
    }

    /** Starts the first manager of a new or restored cluster. If that fails, the node is in no swarm. */
    private String startFirstManager(Setup setup, FirstManager.Factory factory) {
        RunningNode node = null;
        boolean done = false;
        try {
            directory.delete();
            settings.clock().reset();
            FirstManager first = factory.create();
            directory.credentials().save(first.credentials(), first.unlockKey());
            node = nodes.onlyManager(first.credentials(), first.unlockKey(), setup);
            first.starter().start(node);
            if (!node.role().awaitManagerReady(RunningNode.COMMAND_TIMEOUT)) {
                throw new SwarmException(
                        Kind.INTERNAL, "the first manager did not become ready within 20 s; see the daemon log");
            }
            node.run();
            onActive.accept(node);
            done = true;
            node.awaitRegistered();
            return node.nodeId();
        } catch (CommandException e) {
            throw SwarmErrors.of(e);
        } catch (CredentialException e) {
            throw new SwarmException(Kind.INVALID, String.valueOf(e.getMessage()));
        } catch (IOException e) {
            throw managerFailed(e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new SwarmException(Kind.INTERNAL, "the daemon is shutting down");
        } finally {
            if (!done) {
                if (node != null) {
                    node.close();
                }
                deleteState.run();
            }
        }
    }

    private static SwarmException managerFailed(IOException e) {
        return new SwarmException(Kind.INTERNAL, "manager stopped: " + e.getMessage());
    }

    private static InitRequest withDataPathPort(InitRequest request) {
        int port = request.dataPathPort() == 0 ? DATA_PATH_PORT_DEFAULT : request.dataPathPort();
        if (port < DATA_PATH_PORT_MIN || port > DATA_PATH_PORT_MAX) {
            throw new SwarmException(Kind.INVALID, "Datapath port number is not in valid range (1024-49151) : " + port);
        }
        return new InitRequest(
                request.listenAddress(),
                request.advertiseAddress(),
                request.dataPathAddress(),
                port,
                request.forceNewCluster(),
                request.spec(),
                request.autoLockManagers(),
                request.availability(),
                request.defaultAddressPools(),
                request.subnetSize());
    }
}
