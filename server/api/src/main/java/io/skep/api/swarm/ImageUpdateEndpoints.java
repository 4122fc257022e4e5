package io.skep.api.swarm;

import io.skep.api.backend.ClusterProvider;
import io.skep.api.backend.ObjectLookup;
import io.skep.api.http.ApiException;
import io.skep.api.http.Call;
import io.skep.api.http.JsonIn;
import io.skep.api.http.JsonOut;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.control.image.ImageUpdatePlan;
import io.skep.control.image.ImageUpdatePolicy;
import io.skep.control.image.UpdateOutlook;
import io.skep.control.image.WatchedService;
import io.skep.control.model.ProtoTimes;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.wire.CommandResult;
import io.skep.wire.NewerRelease;
import io.skep.wire.UpdateImageWatches.Install;
import java.time.Instant;
import java.util.List;
import java.util.Locale;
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
        router.add("GET", "/skep/updates", _ -> list());
        router.add("POST", "/skep/updates/check", this::check);
        router.add("POST", "/skep/updates/{id}/run", this::run);
        router.add("PUT", "/skep/updates/defaults", this::setDefaults);
    }

    private Reply list() {
        ClusterState visible = clusterProvider.cluster().read();
        ClusterState state = unfiltered.cluster().localState();
        List<WatchedService> services = WatchedService.all(state).stream()
                .filter(each -> visible.services().get(each.id()) != null)
                .toList();
        Instant now = clusterProvider.cluster().now();
        return Reply.json(JsonOut.object(out -> {
            out.map("Defaults", ImageUpdatePolicy.defaults(state));
            out.array("Services", services, (each, watched) -> write(each, watched, UpdateOutlook.of(watched, now)));
        }));
    }

    private static void write(JsonOut out, WatchedService watched, UpdateOutlook outlook) {
        ImageUpdatePolicy policy = watched.policy();
        out.text("ID", watched.id());
        out.text("Name", watched.name());
        out.text("Stack", watched.stack());
        out.text("Policy", policy.mode());
        out.text("Window", policy.window() == null ? "" : policy.window().text());
        out.number("MinAgeSeconds", policy.minAge().toSeconds());
        out.number("IntervalSeconds", policy.interval().toSeconds());
        out.text("Owner", watched.watch().getOwner().getName());
        out.text("Image", watched.image());
        out.text("Available", outlook.image());
        out.text(
                "NewerRelease", watched.newerRelease().map(NewerRelease::getTag).orElse(""));
        out.text("State", outlook.state().name().toLowerCase(Locale.ROOT));
        out.text("Detail", outlook.detail());
        if (outlook.at() != null) {
            out.time("DueAt", ProtoTimes.timestamp(outlook.at()));
        }
        if (watched.watch().hasCheck()) {
            out.time("CheckedAt", watched.watch().getCheck().getCheckedAt());
        }
    }

    private Reply check(Call call) {
        ClusterState state = clusterProvider.cluster().read();
        JsonIn body = call.json();
        boolean resume = body.flag("Resume");
        List<String> ids = body.texts("Services").stream()
                .map(name -> ObjectLookup.find(state, Kind.SERVICE, name).getId())
                .distinct()
                .toList();
        // Without a policy, the command would only raise the cluster's feature level.
        if (!ids.isEmpty() || unfiltered.cluster().localState().imageWatches().size() > 0) {
            clusterProvider.execute(command -> command.getUpdateImageWatchesBuilder()
                    .getRequestCheckBuilder()
                    .addAllServiceIds(ids)
                    .setResume(resume));
        }
        return Reply.json(JsonOut.object(out -> out.texts("IDs", ids)));
    }

    private Reply run(Call call) {
        ClusterState visible = clusterProvider.cluster().read();
        ClusterState state = unfiltered.cluster().localState();
        WatchedService watched =
                WatchedService.require(state, ObjectLookup.find(visible, Kind.SERVICE, call.path("id")));
        Install install = new ImageUpdatePlan(state, clusterProvider.cluster().now())
                .installNow(watched, call.strictFlag("retry"))
                .orElseThrow(() -> new ApiException(
                        409, "service " + watched.name() + " has no image to install; see \"skep update ls\""));
        CommandResult result = clusterProvider.execute(
                command -> command.getUpdateImageWatchesBuilder().setInstall(install));
        return Reply.json(JsonOut.object(out -> {
            out.text("UpdateID", result.getId());
            out.text("Image", install.getImage());
        }));
    }

    private Reply setDefaults(Call call) {
        JsonIn in = call.json();
        Map<String, String> wanted = new TreeMap<>();
        in.fields().keySet().forEach(key -> wanted.put(key, in.text(key).strip()));
        ImageUpdatePolicy.checkDefaults(wanted);
        boolean changed = !wanted.equals(
                ImageUpdatePolicy.defaults(clusterProvider.cluster().read()));
        if (changed && !call.strictFlag("dryRun")) {
            clusterProvider.execute(command ->
                    command.getUpdateImageWatchesBuilder().getDefaultsBuilder().putAllValues(wanted));
        }
        return Reply.json(JsonOut.object(out -> out.text("Change", changed ? "updated" : "unchanged")));
    }
}
