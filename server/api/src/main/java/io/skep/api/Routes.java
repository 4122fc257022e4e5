package io.skep.api;

import io.skep.api.app.AppEndpoints;
import io.skep.api.app.AppUndoEndpoints;
import io.skep.api.app.LocalProjectEndpoints;
import io.skep.api.app.ProjectActionEndpoints;
import io.skep.api.app.ProjectNameEndpoints;
import io.skep.api.auth.AccessEndpoints;
import io.skep.api.auth.AuditLog;
import io.skep.api.auth.AuthorizationFilter;
import io.skep.api.auth.AuthorizedNode;
import io.skep.api.auth.EventVisibility;
import io.skep.api.auth.OwnAccessEndpoints;
import io.skep.api.backend.EngineInfo;
import io.skep.api.backup.RepositoryEndpoints;
import io.skep.api.backup.StateBackupEndpoints;
import io.skep.api.backup.TakeoverEndpoints;
import io.skep.api.distribution.RegistryAdminEndpoints;
import io.skep.api.distribution.RegistryEndpoints;
import io.skep.api.distribution.RegistryProxy;
import io.skep.api.engine.BuildEndpoints;
import io.skep.api.engine.ContainerEndpoints;
import io.skep.api.engine.ContainerFileEndpoints;
import io.skep.api.engine.ExecEndpoints;
import io.skep.api.engine.ImageEndpoints;
import io.skep.api.engine.ImportEndpoints;
import io.skep.api.engine.PinnedElsewhere;
import io.skep.api.engine.PortForwardEndpoint;
import io.skep.api.engine.StatsEndpoints;
import io.skep.api.engine.VolumeEndpoints;
import io.skep.api.files.FileTreeEndpoints;
import io.skep.api.files.FileTreeNodeEndpoints;
import io.skep.api.follow.FollowEndpoints;
import io.skep.api.follow.WebhookEndpoint;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.api.login.DashboardEndpoints;
import io.skep.api.login.UserEndpoints;
import io.skep.api.logs.LogSearchEndpoints;
import io.skep.api.proxy.NamePreviewEndpoint;
import io.skep.api.proxy.ProxyCertificateEndpoints;
import io.skep.api.proxy.ProxyEndpoints;
import io.skep.api.remote.ClusterBuildNodes;
import io.skep.api.remote.RemoteContainers;
import io.skep.api.remote.SwarmContainerList;
import io.skep.api.status.AcknowledgementEndpoints;
import io.skep.api.status.DaemonLogEndpoints;
import io.skep.api.status.NotificationEndpoints;
import io.skep.api.status.StatusEndpoints;
import io.skep.api.status.UsageEndpoints;
import io.skep.api.swarm.BalanceEndpoints;
import io.skep.api.swarm.DeclaredSettingsEndpoint;
import io.skep.api.swarm.FloatingAddressEndpoints;
import io.skep.api.swarm.ImageUpdateEndpoints;
import io.skep.api.swarm.JobEndpoints;
import io.skep.api.swarm.NetworkEndpoints;
import io.skep.api.swarm.NodeEndpoints;
import io.skep.api.swarm.OneOffEndpoint;
import io.skep.api.swarm.OwnerFilesEndpoints;
import io.skep.api.swarm.RotationEndpoints;
import io.skep.api.swarm.SecretEndpoints;
import io.skep.api.swarm.ServiceEndpoints;
import io.skep.api.swarm.ServiceLogEndpoints;
import io.skep.api.swarm.StackCheckEndpoints;
import io.skep.api.swarm.StackImageEndpoints;
import io.skep.api.swarm.StackProgressEndpoints;
import io.skep.api.swarm.StackSourceEndpoints;
import io.skep.api.swarm.StackUpdateEndpoints;
import io.skep.api.swarm.SwarmEndpoints;
import io.skep.api.swarm.TaskEndpoints;
import io.skep.api.system.ConditionEndpoints;
import io.skep.api.system.EventBuffer;
import io.skep.api.system.EventEndpoints;
import io.skep.api.system.FeatureEndpoints;
import io.skep.api.system.NetworkCheckEndpoints;
import io.skep.api.system.SettingProgressEndpoints;
import io.skep.api.system.SystemEndpoints;
import io.skep.api.system.UnsupportedEndpoints;
import io.skep.api.system.WhyEndpoints;
import io.skep.api.usage.AvailabilityEndpoints;
import io.skep.api.usage.UsageHistoryEndpoints;
import io.skep.api.volume.ClusterVolumeEndpoints;
import io.skep.api.volume.ProjectNodeEndpoint;
import io.skep.api.volume.VolumeFileEndpoints;
import io.skep.apitypes.finding.Hint;
import io.skep.backup.restic.ResticDirectories;
import io.skep.control.access.AuthorizedView;
import io.skep.control.access.CallerPermissions;
import io.skep.control.data.verdict.VerdictCache;
import io.skep.control.status.explain.CallerHints;
import io.skep.control.status.state.AppStates;
import io.skep.engine.Engine;
import io.skep.node.SwarmNode;
import io.skep.operations.ClusterProvider;
import io.skep.operations.EngineProvider;
import io.skep.operations.backup.ManagerBackupCluster;
import io.skep.operations.update.ProjectUpdates;
import io.skep.operations.volume.VolumeSurveyor;
import io.skep.registry.RegistryPermissions;
import io.skep.registry.RegistryTable;
import io.skep.registry.RemoteRegistry;
import io.skep.store.ClusterState;
import io.skep.wire.Access;
import io.skep.wire.AccessRule.Role;
import io.skep.wire.ApiCaller;
import java.util.Map;
import java.util.function.BiFunction;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/** Assembles the routers of the API from all endpoints. */
public final class Routes {
    private Routes() {}

    public static Router of(EngineInfo engine, SwarmNode node, EventBuffer events, @Nullable Engine containers) {
        return of(engine, node, events, containers, null, new VerdictCache(), new AppStates());
    }

    static Router of(
            EngineInfo engine,
            SwarmNode node,
            EventBuffer events,
            @Nullable Engine containers,
            @Nullable ProjectUpdates updates,
            VerdictCache verdicts,
            AppStates states) {
        EngineProvider engineProvider = new EngineProvider(containers);
        VolumeSurveyor surveyor = new VolumeSurveyor(new ClusterProvider(node));
        Supplier<CallerPermissions> permissions =
                () -> CallerPermissions.of(Access.getDefaultInstance(), ApiCaller.getDefaultInstance());
        Router router = of(engine, node, events, engineProvider, engineProvider, surveyor, permissions);
        new ClusterVolumeEndpoints(new ClusterProvider(node), surveyor, () -> true).addTo(router);
        new ProjectNodeEndpoint(new ClusterProvider(node), new ClusterProvider(node)).addTo(router);
        addFilesAndHistory(router, engine, node, containers, updates, verdicts, states, permissions);
        new RegistryEndpoints(node, node, engineProvider, RegistryPermissions.ALL).addTo(router);
        new RegistryAdminEndpoints(new ClusterProvider(node), engineProvider, node.registryPeers()).addTo(router);
        new EventEndpoints(new ClusterProvider(node), events, _ -> true).addTo(router);
        new WhyEndpoints(new ClusterProvider(node), UnaryOperator.identity(), (_, hint) -> hint).addTo(router);
        StatusEndpoints status = new StatusEndpoints(
                node, engine.hostname(), UnaryOperator.identity(), () -> true, (_, hint) -> hint, verdicts, states);
        status.addTo(router);
        new AcknowledgementEndpoints(
                        new ClusterProvider(node),
                        new ClusterProvider(node),
                        status,
                        () -> CallerPermissions.of(Access.getDefaultInstance(), ApiCaller.getDefaultInstance()))
                .addTo(router);
        new FileTreeEndpoints(node, _ -> true).addTo(router);
        new StackImageEndpoints(
                        new ClusterProvider(node),
                        engineProvider,
                        () -> CallerPermissions.of(Access.getDefaultInstance(), ApiCaller.getDefaultInstance()))
                .addTo(router);
        new FeatureEndpoints(node).addTo(router);
        new SettingProgressEndpoints(node).addTo(router);
        new FloatingAddressEndpoints(new ClusterProvider(node), node).addTo(router);
        new OwnerFilesEndpoints(new ClusterProvider(node)).addTo(router);
        new ImageUpdateEndpoints(new ClusterProvider(node), new ClusterProvider(node)).addTo(router);
        new FollowEndpoints(new ClusterProvider(node), new ClusterProvider(node)).addTo(router);
        new ProxyEndpoints(
                        new ClusterProvider(node),
                        new ClusterProvider(node),
                        UnaryOperator.identity(),
                        (_, hint) -> hint)
                .addTo(router);
        new ProxyCertificateEndpoints(new ClusterProvider(node), node).addTo(router);
        new NamePreviewEndpoint(new ClusterProvider(node), new ClusterProvider(node)).addTo(router);
        new DeclaredSettingsEndpoint(new ClusterProvider(node), new ClusterProvider(node)).addTo(router);
        new OwnAccessEndpoints(new ClusterProvider(node), null).addTo(router);
        new LogSearchEndpoints(node, null).addTo(router);
        router.setInterceptor(new RemoteContainers(node, engineProvider));
        return router;
    }

    /**
     * Returns a router that applies the access rules to a caller, who may be anonymous if no client certificate is
     * required.
     */
    public static Router of(
            EngineInfo engine, SwarmNode node, EventBuffer events, @Nullable Engine containers, ApiCaller caller) {
        return of(engine, node, events, containers, null, caller, new VerdictCache(), new AppStates());
    }

    static Router of(
            EngineInfo engine,
            SwarmNode node,
            EventBuffer events,
            @Nullable Engine containers,
            @Nullable ProjectUpdates updates,
            ApiCaller caller,
            VerdictCache verdicts,
            AppStates states) {
        EngineProvider engineProvider = new EngineProvider(containers);
        BooleanSupplier isAdministrator =
                () -> CallerPermissions.of(node.access(), caller).isAdministrator();
        // The engine's network details include data that only administrators may see.
        EngineProvider networks = new EngineProvider(containers, isAdministrator);
        SwarmNode seen = new AuthorizedNode(node, caller);
        VolumeSurveyor surveyor = new VolumeSurveyor(new ClusterProvider(node));
        Supplier<CallerPermissions> permissions = () -> CallerPermissions.of(node.access(), caller);
        Router router = of(engine, seen, events, networks, engineProvider, surveyor, permissions);
        new ClusterVolumeEndpoints(new ClusterProvider(seen), surveyor, isAdministrator).addTo(router);
        new ProjectNodeEndpoint(new ClusterProvider(node), new ClusterProvider(seen)).addTo(router);
        addFilesAndHistory(router, engine, node, containers, updates, verdicts, states, permissions);
        new RegistryEndpoints(node, seen, engineProvider, RegistryPermissions.ofCaller(node::access, caller))
                .addTo(router);
        // Replicas are counted on all managers, including those hidden from the caller.
        new RegistryAdminEndpoints(new ClusterProvider(seen), engineProvider, node.registryPeers()).addTo(router);
        new EventEndpoints(new ClusterProvider(node), events, new EventVisibility(node, caller)).addTo(router);
        BiFunction<ClusterState, Hint, Hint> hints =
                (state, hint) -> CallerHints.adapt(state, CallerPermissions.of(node.access(), caller), hint);
        new WhyEndpoints(
                        new ClusterProvider(node),
                        state ->
                                AuthorizedView.of(state, CallerPermissions.of(CallerPermissions.access(state), caller)),
                        hints)
                .addTo(router);
        // Without a quorum the state may be older than the rules.
        StatusEndpoints status = new StatusEndpoints(
                node,
                engine.hostname(),
                state -> AuthorizedView.of(state, CallerPermissions.of(node.access(), caller)),
                isAdministrator,
                hints,
                verdicts,
                states);
        status.addTo(router);
        new AcknowledgementEndpoints(
                        new ClusterProvider(node),
                        new ClusterProvider(seen),
                        status,
                        () -> CallerPermissions.of(node.access(), caller))
                .addTo(router);
        Predicate<String> operatesStack = stack ->
                CallerPermissions.of(node.access(), caller).roleForStack(stack).getNumber() >= Role.OPERATOR_VALUE;
        new FileTreeEndpoints(node, operatesStack).addTo(router);
        new FeatureEndpoints(node).addTo(router);
        new SettingProgressEndpoints(node).addTo(router);
        new FloatingAddressEndpoints(new ClusterProvider(seen), node).addTo(router);
        OwnerFilesEndpoints.addUnavailableTo(router);
        new StackImageEndpoints(
                        new ClusterProvider(node), engineProvider, () -> CallerPermissions.of(node.access(), caller))
                .addTo(router);
        new ImageUpdateEndpoints(new ClusterProvider(seen), new ClusterProvider(node)).addTo(router);
        new FollowEndpoints(new ClusterProvider(seen), new ClusterProvider(node)).addTo(router);
        new ProxyEndpoints(
                        new ClusterProvider(seen),
                        new ClusterProvider(node),
                        state -> AuthorizedView.of(state, CallerPermissions.of(node.access(), caller)),
                        hints)
                .addTo(router);
        new ProxyCertificateEndpoints(new ClusterProvider(seen), node).addTo(router);
        new NamePreviewEndpoint(new ClusterProvider(seen), new ClusterProvider(node)).addTo(router);
        new DeclaredSettingsEndpoint(new ClusterProvider(seen), new ClusterProvider(node)).addTo(router);
        new OwnAccessEndpoints(new ClusterProvider(node), caller).addTo(router);
        new LogSearchEndpoints(node, caller).addTo(router);
        router.setInterceptor(new AuthorizationFilter(node, caller, new RemoteContainers(node, engineProvider)));
        return router;
    }

    /** These endpoints need the whole state, and check the caller's permissions themselves. */
    private static void addFilesAndHistory(
            Router router,
            EngineInfo engine,
            SwarmNode node,
            @Nullable Engine containers,
            @Nullable ProjectUpdates updates,
            VerdictCache verdicts,
            AppStates states,
            Supplier<CallerPermissions> permissions) {
        new UsageHistoryEndpoints(new ClusterProvider(node), permissions).addTo(router);
        new AppEndpoints(new ClusterProvider(node), permissions, verdicts, states).addTo(router);
        AvailabilityEndpoints availability =
                new AvailabilityEndpoints(new ClusterProvider(node), engine.dataRoot(), states, permissions);
        availability.addTo(router);
        new AppUndoEndpoints(
                        node,
                        updates,
                        ResticDirectories.of(engine.dataRoot(), engine.execRoot()),
                        () -> new ManagerBackupCluster(node, new ClusterProvider(node).cluster(), containers),
                        availability)
                .addTo(router);
        new VolumeFileEndpoints(
                        node,
                        cluster -> new ManagerBackupCluster(node, cluster, null),
                        ResticDirectories.of(engine.dataRoot(), engine.execRoot()),
                        permissions)
                .addTo(router);
    }

    /** Returns a router with only the cluster registry, for local processes with administrator permissions. */
    static Router registry(SwarmNode node, @Nullable Engine containers) {
        Router router = new Router();
        new RegistryEndpoints(node, node, new EngineProvider(containers), RegistryPermissions.ALL).addTo(router);
        router.setInterceptor(new RegistryProxy(node, containers != null));
        return router;
    }

    /** Returns the router that serves another node the cluster registry, its tasks' file trees and the webhook. */
    static Router registryFor(String nodeId, SwarmNode node, EngineProvider engine) {
        Router router = new Router();
        ClusterProvider clusterProvider = new ClusterProvider(node);
        new RegistryEndpoints(
                        node,
                        node,
                        engine,
                        RegistryPermissions.ofNode(() -> RegistryEndpoints.latestState(clusterProvider), nodeId))
                .addTo(router);
        new FileTreeNodeEndpoints(node).addForNode(router, nodeId);
        new WebhookEndpoint(node).addTo(router);
        router.add("GET", RemoteRegistry.SETTINGS, _ -> {
            var _ = engine.engine();
            return new Reply.Buffered(
                    200,
                    "application/x-protobuf",
                    RegistryTable.settings(clusterProvider.cluster().localState())
                            .toByteString(),
                    Map.of());
        });
        return router;
    }

    /** @param networks the engine whose networks are shown beside those of the cluster */
    private static Router of(
            EngineInfo engine,
            SwarmNode node,
            EventBuffer events,
            EngineProvider networks,
            EngineProvider engineProvider,
            VolumeSurveyor surveyor,
            Supplier<CallerPermissions> permissions) {
        Router router = new Router();
        ClusterProvider clusterProvider = new ClusterProvider(node);
        new SystemEndpoints(engine, node, events, engineProvider).addTo(router);
        new ConditionEndpoints(node).addTo(router);
        new DaemonLogEndpoints(clusterProvider).addTo(router);
        new UsageEndpoints(clusterProvider).addTo(router);
        new SwarmEndpoints(clusterProvider, node).addTo(router);
        new StateBackupEndpoints(node).addTo(router);
        new TakeoverEndpoints(node).addTo(router);
        LocalProjectEndpoints.addLocalTo(router, engineProvider);
        new RepositoryEndpoints(
                        node, engineProvider.engineOrNull(), ResticDirectories.of(engine.dataRoot(), engine.execRoot()))
                .addTo(router);
        new NodeEndpoints(clusterProvider).addTo(router);
        new ProjectActionEndpoints(clusterProvider, engineProvider).addTo(router);
        new ProjectNameEndpoints(clusterProvider).addTo(router);
        new ServiceEndpoints(clusterProvider, surveyor).addTo(router);
        new JobEndpoints(clusterProvider).addTo(router);
        new StackCheckEndpoints(clusterProvider, surveyor.dataChanges()).addTo(router);
        StackSourceEndpoints sources = new StackSourceEndpoints(clusterProvider, permissions);
        sources.addTo(router);
        new StackUpdateEndpoints(clusterProvider, surveyor, sources).addTo(router);
        new StackProgressEndpoints(clusterProvider, surveyor.dataChanges()::state).addTo(router);
        new OneOffEndpoint(clusterProvider, surveyor).addTo(router);
        new TaskEndpoints(clusterProvider).addTo(router);
        new ServiceLogEndpoints(clusterProvider).addTo(router);
        new AccessEndpoints(clusterProvider, new AuditLog(engine.auditFile())).addTo(router);
        new DashboardEndpoints(clusterProvider).addTo(router);
        new UserEndpoints(clusterProvider).addTo(router);
        new SecretEndpoints(clusterProvider).addTo(router);
        new RotationEndpoints(clusterProvider).addTo(router);
        new BalanceEndpoints(clusterProvider).addTo(router);
        new NotificationEndpoints(clusterProvider).addTo(router);
        new NetworkEndpoints(clusterProvider, networks).addTo(router);
        new NetworkCheckEndpoints(clusterProvider, engineProvider).addTo(router);
        new SwarmContainerList(clusterProvider, node, engineProvider).addTo(router);
        PinnedElsewhere pinned = new PinnedElsewhere(clusterProvider);
        new ContainerEndpoints(engineProvider).addTo(router, pinned);
        addContainers(router, engineProvider);
        new VolumeEndpoints(engineProvider, node, pinned).addTo(router);
        new ImageEndpoints(engineProvider).addTo(router);
        new ImportEndpoints(engineProvider).addTo(router);
        new BuildEndpoints(engineProvider, new ClusterBuildNodes(node)).addTo(router);
        UnsupportedEndpoints.addTo(router);
        return router;
    }

    /** Adds the per-container and exec endpoints, which also serve forwarded requests. */
    static void addContainers(Router router, EngineProvider engineProvider) {
        new ContainerEndpoints(engineProvider).addPerContainerEndpoints(router);
        new ExecEndpoints(engineProvider).addTo(router);
        new PortForwardEndpoint(engineProvider).addTo(router);
        new ContainerFileEndpoints(engineProvider).addTo(router);
        new StatsEndpoints(engineProvider).addTo(router);
    }
}
