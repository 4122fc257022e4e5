package io.skep.api.swarm;

import io.skep.api.backend.WideningGuard;
import io.skep.api.http.Call;
import io.skep.api.http.Router;
import io.skep.api.http.TypedCall;
import io.skep.apitypes.ApiException;
import io.skep.apitypes.service.ServiceChange;
import io.skep.apitypes.service.ServiceRoutes;
import io.skep.control.service.dependency.ServiceStages;
import io.skep.operations.ClusterProvider;
import io.skep.operations.ObjectLookup;
import io.skep.operations.volume.VolumeSurveyor;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.ChangeServiceState;
import io.skep.wire.ChangeServices;
import io.skep.wire.Command;
import io.skep.wire.Service;
import java.util.List;

/** Starts, stops, restarts and takes down services. */
final class ServiceStateEndpoints {
    private static final long TIMEOUT_SECONDS_MAX = 999_999;

    private final ClusterProvider clusterProvider;
    private final VolumeSurveyor surveyor;

    ServiceStateEndpoints(ClusterProvider clusterProvider, VolumeSurveyor surveyor) {
        this.clusterProvider = clusterProvider;
        this.surveyor = surveyor;
    }

    void addTo(Router router) {
        router.add(ServiceRoutes.START, call -> changeOne(call, ChangeServiceState.Action.START));
        router.add(ServiceRoutes.STOP, call -> changeOne(call, ChangeServiceState.Action.STOP));
        router.add(ServiceRoutes.RESTART, call -> changeOne(call, ChangeServiceState.Action.RESTART));
        router.add(ServiceRoutes.DOWN, call -> changeOne(call, ChangeServiceState.Action.DOWN));
        router.add(ServiceRoutes.CREATE, call -> changeOne(call, ChangeServiceState.Action.CREATE));
        router.add(ServiceRoutes.CHANGE, call -> changeSeveral(call.raw(), call.body()));
    }

    private ServiceRoutes.ChangedService changeOne(
            TypedCall<ServiceRoutes.StateQuery, ?, ?> call, ChangeServiceState.Action action)
            throws InterruptedException {
        Service service = ObjectLookup.find(clusterProvider.cluster().read(), Kind.SERVICE, call.path("id"));
        ChangeServiceState.Builder change =
                ChangeServiceState.newBuilder().setServiceId(service.getId()).setAction(action);
        String seconds = call.query().timeoutSeconds();
        if (!seconds.matches("[0-9]{0,6}")) {
            throw invalidTimeout(seconds);
        }
        if (!seconds.isEmpty()) {
            change.getGracePeriodBuilder().setSeconds(Long.parseLong(seconds));
        }
        VolumeSurveyor.Result volumes = survey(List.of(service));
        WideningGuard.execute(
                clusterProvider, call.raw(), command -> volumes.addTo(command).setChangeServiceState(change));
        return new ServiceRoutes.ChangedService(service.getId());
    }

    private ServiceChange.Order changeSeveral(Call call, ServiceChange in) throws InterruptedException {
        ChangeServices.Builder change = ChangeServices.newBuilder().setAction(action(in.action()));
        Long seconds = in.timeoutSeconds();
        if (seconds != null && (seconds < 0 || seconds > TIMEOUT_SECONDS_MAX)) {
            throw invalidTimeout(seconds.toString());
        } else if (seconds != null) {
            change.getGracePeriodBuilder().setSeconds(seconds);
        }
        ClusterState state = clusterProvider.cluster().read();
        boolean starts = in.action() == ServiceChange.Action.START;
        List<Service> named = in.services().stream()
                .distinct()
                .map(name -> ObjectLookup.find(state, Kind.SERVICE, name))
                .toList();
        List<List<Service>> stages = starts
                ? ServiceStages.of(state, ServiceStages.withStoppedDependencies(state, named))
                : ServiceStages.of(state, named).reversed();
        List<Service> services = stages.stream().flatMap(List::stream).toList();
        services.forEach(service -> change.addServiceIds(service.getId()));
        if (in.dryRun()) {
            var _ = clusterProvider
                    .cluster()
                    .dryRun(clusterProvider.cluster().now())
                    .execute(Command.newBuilder().setChangeServices(change).build());
        } else {
            VolumeSurveyor.Result volumes = survey(starts ? services : List.of());
            WideningGuard.execute(
                    clusterProvider, call, command -> volumes.addTo(command).setChangeServices(change));
        }
        return new ServiceChange.Order(stages.stream()
                .map(stage -> new ServiceChange.Stage(
                        stage.stream().map(DisplayFormat::serviceName).toList()))
                .toList());
    }

    /** The volumes of a service that is down may have been removed, and created again on any node. */
    private VolumeSurveyor.Result survey(List<Service> services) throws InterruptedException {
        VolumeSurveyor.Result all = VolumeSurveyor.Result.NONE;
        for (Service service : services) {
            if (service.getDown()) {
                all = all.plus(surveyor.forService(service.getId(), service.getSpec()));
            }
        }
        return all;
    }

    private static ChangeServices.Action action(ServiceChange.Action action) {
        return switch (action) {
            case START -> ChangeServices.Action.START;
            case STOP -> ChangeServices.Action.STOP;
            case DOWN -> ChangeServices.Action.DOWN;
            case REMOVE -> ChangeServices.Action.REMOVE;
            case UNKNOWN ->
                throw new ApiException(400, "invalid value for Action: expected start, stop, down or remove");
        };
    }

    private static ApiException invalidTimeout(String seconds) {
        return new ApiException(
                400, "invalid timeout \"" + seconds + "\": expected 0 to " + TIMEOUT_SECONDS_MAX + " seconds");
    }
}
