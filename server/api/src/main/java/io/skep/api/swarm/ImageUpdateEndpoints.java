package io.skep.api.swarm;

import io.skep.api.http.JsonIn;
import io.skep.api.http.Router;
import io.skep.apitypes.ApiException;
import io.skep.apitypes.PutResult;
import io.skep.apitypes.json.JsonDecoder;
import io.skep.apitypes.json.JsonMismatchException;
import io.skep.apitypes.update.ImageCheckRequest;
import io.skep.apitypes.update.ImageUpdateDefaults;
import io.skep.apitypes.update.ImageUpdateListing;
import io.skep.apitypes.update.ImageUpdateRoutes;
import io.skep.apitypes.update.RequestedImageChecks;
import io.skep.apitypes.update.StartedImageUpdate;
import io.skep.apitypes.update.WatchedImage;
import io.skep.common.json.JsonView;
import io.skep.control.deployment.image.ImageUpdatePlan;
import io.skep.control.deployment.image.ImageUpdatePolicy;
import io.skep.control.deployment.image.UpdateOutlook;
import io.skep.control.deployment.image.WatchedService;
import io.skep.control.model.ProtoTimes;
import io.skep.operations.ClusterProvider;
import io.skep.operations.ObjectLookup;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.wire.CommandResult;
import io.skep.wire.NewerRelease;
import io.skep.wire.UpdateImageWatches.Install;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** {@code /skep/updates}: the services with an update policy. A Skep extension. */
public final class ImageUpdateEndpoints {
    private final ClusterProvider clusterProvider;

    private final ClusterProvider unfiltered;

    /** @param unfiltered includes the nodes that the caller cannot see, whose platforms count too */
    public ImageUpdateEndpoints(ClusterProvider clusterProvider, ClusterProvider unfiltered) {
        this.unfiltered = unfiltered;
        this.clusterProvider = clusterProvider;
    }

    public void addTo(Router router) {
        router.add(ImageUpdateRoutes.LIST, _ -> list());
        router.add(ImageUpdateRoutes.CHECK, call -> check(call.body()));
        router.add(
                ImageUpdateRoutes.RUN,
                call -> run(call.path("id"), call.strictQuery().retry()));
        router.add(
                ImageUpdateRoutes.SET_DEFAULTS,
                call -> setDefaults(call.raw().json(), call.strictQuery().dryRun()));
    }

    private ImageUpdateListing list() throws JsonMismatchException {
        ClusterState visible = clusterProvider.cluster().read();
        ClusterState state = unfiltered.cluster().localState();
        List<WatchedService> services = WatchedService.all(state).stream()
                .filter(each -> visible.services().get(each.id()) != null)
                .toList();
        Instant now = clusterProvider.cluster().now();
        return new ImageUpdateListing(
                JsonDecoder.read(ImageUpdateDefaults.class, new JsonView(ImageUpdatePolicy.defaults(state))),
                services.stream()
                        .map(watched -> describe(watched, UpdateOutlook.of(watched, now)))
                        .toList());
    }

    public static WatchedImage describe(WatchedService watched, UpdateOutlook outlook) {
        ImageUpdatePolicy policy = watched.policy();
        return new WatchedImage(
                watched.id(),
                watched.name(),
                watched.stack(),
                policy.mode(),
                policy.window() == null ? "" : policy.window().text(),
                policy.minAge().toSeconds(),
                policy.interval().toSeconds(),
                watched.watch().getOwner().getName(),
                watched.image(),
                outlook.image(),
                watched.newerRelease().map(NewerRelease::getTag).orElse(""),
                stateOf(outlook),
                outlook.detail(),
                outlook.waitCode(),
                outlook.at(),
                watched.watch().hasCheck()
                        ? ProtoTimes.instant(watched.watch().getCheck().getCheckedAt())
                        : null);
    }

    private static WatchedImage.State stateOf(UpdateOutlook outlook) {
        return switch (outlook.state()) {
            case CHECKING -> WatchedImage.State.CHECKING;
            case CURRENT -> WatchedImage.State.CURRENT;
            case AVAILABLE -> WatchedImage.State.AVAILABLE;
            case WAITING -> WatchedImage.State.WAITING;
            case DUE -> WatchedImage.State.DUE;
            case UPDATING -> WatchedImage.State.UPDATING;
            case UNSUITABLE -> WatchedImage.State.UNSUITABLE;
            case SKIPPED -> WatchedImage.State.SKIPPED;
            case ERROR -> WatchedImage.State.ERROR;
        };
    }

    private RequestedImageChecks check(ImageCheckRequest request) {
        ClusterState state = clusterProvider.cluster().read();
        List<String> ids = request.services().stream()
                .map(name -> ObjectLookup.find(state, Kind.SERVICE, name).getId())
                .distinct()
                .toList();
        // Without a policy, the command would change nothing.
        if (!ids.isEmpty() || unfiltered.cluster().localState().imageWatches().size() > 0) {
            clusterProvider.execute(command -> command.getUpdateImageWatchesBuilder()
                    .getRequestCheckBuilder()
                    .addAllServiceIds(ids)
                    .setResume(request.resume()));
        }
        return new RequestedImageChecks(ids);
    }

    private StartedImageUpdate run(String service, boolean retry) {
        ClusterState visible = clusterProvider.cluster().read();
        ClusterState state = unfiltered.cluster().localState();
        WatchedService watched = WatchedService.require(state, ObjectLookup.find(visible, Kind.SERVICE, service));
        Install install = new ImageUpdatePlan(state, clusterProvider.cluster().now())
                .installNow(watched, retry)
                .orElseThrow(() -> new ApiException(
                        409, "service " + watched.name() + " has no image to install; see \"skep update ls\""));
        CommandResult result = clusterProvider.execute(
                command -> command.getUpdateImageWatchesBuilder().setInstall(install));
        return new StartedImageUpdate(result.getId(), install.getImage());
    }

    /** Takes the raw body, because its keys are those of labels: a misspelled one is an error. */
    private PutResult setDefaults(JsonIn in, boolean dryRun) {
        Map<String, String> wanted = new TreeMap<>();
        in.fields().keySet().forEach(key -> wanted.put(key, in.text(key).strip()));
        ImageUpdatePolicy.checkDefaults(wanted);
        boolean changed = !wanted.equals(
                ImageUpdatePolicy.defaults(clusterProvider.cluster().read()));
        if (changed && !dryRun) {
            clusterProvider.execute(command ->
                    command.getUpdateImageWatchesBuilder().getDefaultsBuilder().putAllValues(wanted));
        }
        return new PutResult(changed ? PutResult.Change.UPDATED : PutResult.Change.UNCHANGED);
    }
}
