package io.skep.api;

import io.skep.control.access.Rights;
import io.skep.control.access.Sight;
import io.skep.engine.Engine;
import io.skep.wire.ApiCaller;
import java.util.Map;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/** Assembles the routers of the API from all endpoints. */
final class Routes {
    private Routes() {}

    static Router of(EngineInfo engine, SwarmNode node, EventBuffer events, @Nullable Engine containers) {
        EngineGate engineGate = new EngineGate(containers);
        Router router = of(engine, node, events, engineGate, engineGate);
        new RegistryEndpoints(node, node, engineGate, RegistryRights.ALL).addTo(router);
        new RegistryManagement(new Gate(node), new RegistryPeers(node)).addTo(router);
        new EventEndpoints(new Gate(node), events, _ -> true).addTo(router);
        new WhyEndpoints(new Gate(node), UnaryOperator.identity()).addTo(router);
        router.detour(new RemoteContainers(node, engineGate));
        return router;
    }

    /** Returns the endpoints for somebody who calls with a certificate, or without any where none is demanded. */
    static Router of(
            EngineInfo engine, SwarmNode node, EventBuffer events, @Nullable Engine containers, ApiCaller caller) {
        EngineGate engineGate = new EngineGate(containers);
        // What the engine knows of networks is more than those who are no administrators may see.
        EngineGate networks = new EngineGate(
                containers, () -> Rights.of(node.access(), caller).isAdministrator());
        SwarmNode seen = new CallerNode(node, caller);
        Router router = of(engine, seen, events, networks, engineGate);
        new RegistryEndpoints(node, seen, engineGate, RegistryRights.ofCaller(node, caller)).addTo(router);
        // Copies are counted on all managers, also on those that the caller does not see.
        new RegistryManagement(new Gate(seen), new RegistryPeers(node)).addTo(router);
        new EventEndpoints(new Gate(node), events, new VisibleEvents(node, caller)).addTo(router);
        new WhyEndpoints(new Gate(node), state -> Sight.of(state, Rights.of(Rights.access(state), caller)))
                .addTo(router);
        router.detour(new Guard(node, caller, new RemoteContainers(node, engineGate)));
        return router;
    }

    /** Returns the cluster's registry alone, for programs of this machine that may be administrators. */
    static Router registry(SwarmNode node, @Nullable Engine containers) {
        Router router = new Router();
        new RegistryEndpoints(node, node, new EngineGate(containers), RegistryRights.ALL).addTo(router);
        router.detour(new RegistryRelay(node, containers != null));
        return router;
    }

    /** Returns the cluster's registry alone, for another node. */
    static Router registryFor(String nodeId, SwarmNode node, EngineGate engine) {
        Router router = new Router();
        Gate gate = new Gate(node);
        new RegistryEndpoints(node, node, engine, RegistryRights.ofNode(() -> RegistryEndpoints.newest(gate), nodeId))
                .addTo(router);
        router.add("GET", RemoteRegistry.SETTINGS, _ -> {
            var _ = engine.engine();
            return new Reply.Whole(
                    200,
                    "application/x-protobuf",
                    RegistryTable.settings(gate.cluster().local()).toByteString(),
                    Map.of());
        });
        return router;
    }

    /** @param networks the engine whose networks are shown beside those of the cluster */
    private static Router of(
            EngineInfo engine, SwarmNode node, EventBuffer events, EngineGate networks, EngineGate engineGate) {
        Router router = new Router();
        Gate gate = new Gate(node);
        new SystemEndpoints(engine, node, events, engineGate).addTo(router);
        new ConditionEndpoints(node).addTo(router);
        new SwarmEndpoints(gate, node).addTo(router);
        new NodeEndpoints(gate).addTo(router);
        new ServiceEndpoints(gate).addTo(router);
        new TaskEndpoints(gate).addTo(router);
        new LogEndpoints(gate).addTo(router);
        new AccessEndpoints(gate, new AuditLog(engine.auditFile())).addTo(router);
        new SecretEndpoints(gate).addTo(router);
        new NetworkEndpoints(gate, networks).addTo(router);
        new NetworkCheckEndpoints(gate, engineGate).addTo(router);
        new SwarmContainerList(gate, node, engineGate).addTo(router);
        new ContainerEndpoints(engineGate).addTo(router);
        addContainers(router, engineGate);
        new VolumeEndpoints(engineGate).addTo(router);
        new ImageEndpoints(engineGate).addTo(router);
        new BuildEndpoints(engineGate, new ClusterBoards(node)).addTo(router);
        AbsentEndpoints.addTo(router);
        return router;
    }

    /** Adds the endpoints about one container, or a process in it: those that other nodes may ask for too. */
    static void addContainers(Router router, EngineGate engineGate) {
        new ContainerEndpoints(engineGate).addForOne(router);
        new ExecEndpoints(engineGate).addTo(router);
        new ContainerFileEndpoints(engineGate).addTo(router);
        new StatisticsEndpoints(engineGate).addTo(router);
    }
}
