package io.skep.api.engine;

import io.skep.api.http.Call;
import io.skep.api.http.Filters;
import io.skep.api.http.JsonOut;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.api.json.RecordJson;
import io.skep.apitypes.ApiException;
import io.skep.engine.record.CreateVolume;
import io.skep.engine.record.Volume;
import io.skep.engine.volume.VolumeGeneration;
import io.skep.engine.volume.Volumes;
import io.skep.node.SwarmNode;
import io.skep.operations.EngineProvider;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** {@code /volumes}: the volumes of the local engine. */
public final class VolumeEndpoints {
    private static final String ANONYMOUS = "com.docker.volume.anonymous";

    private final EngineProvider engineProvider;
    private final SwarmNode node;
    private final PinnedElsewhere pinned;

    public VolumeEndpoints(EngineProvider engineProvider, SwarmNode node, PinnedElsewhere pinned) {
        this.engineProvider = engineProvider;
        this.node = node;
        this.pinned = pinned;
    }

    public void addTo(Router router) {
        router.add("GET", "/volumes", this::list);
        router.add("POST", "/volumes/create", this::create);
        router.add("POST", "/volumes/prune", this::prune);
        router.add("GET", "/volumes/{name...}", this::inspect);
        router.add("PUT", "/volumes/{name...}", this::update);
        router.add("DELETE", "/volumes/{name...}", this::remove);
    }

    private Volumes volumes() {
        return engineProvider.engine().volumes();
    }

    private Reply list(Call call) {
        Filters filters = call.filters("dangling", "driver", "label", "name");
        Volumes volumes = volumes();
        List<String> warnings = new ArrayList<>();
        List<Volume> found = volumes.list(warnings::add).stream()
                .filter(volume -> filters.matchesExactly("driver", volume.getDriver())
                        && filters.matchesPattern("name", volume.getName())
                        && filters.matchesLabels("label", volume.getLabelsMap())
                        && (!filters.has("dangling") || filters.flag("dangling") == isDangling(volume)))
                .toList();
        return Reply.json(JsonOut.object(out -> {
            out.array("Volumes", found, (each, volume) -> each.fields(RecordJson.fields(volume)));
            out.textsOrNull("Warnings", warnings);
        }));
    }

    /** Scripts pass the dangling volumes to "docker volume rm", which names none of them. */
    private boolean isDangling(Volume volume) {
        return !volumes().isUsed(volume.getName()) && !isSetAside(volume);
    }

    private Reply create(Call call) {
        return Reply.json(
                201,
                RecordJson.object(
                        withWarning(volumes().create(RecordJson.read(call, CreateVolume.getDefaultInstance())))));
    }

    private Reply inspect(Call call) {
        return Reply.json(RecordJson.object(withWarning(volumes().inspect(call.path("name")))));
    }

    /** The API has no warnings for volumes, so it goes where a driver's status would be. */
    private Volume withWarning(Volume volume) {
        return pinned.warning(volume.getName())
                .filter(_ -> volume.getStatus().isEmpty())
                .map(warning -> JsonOut.object(out -> out.text("Warning", warning)))
                .map(json -> volume.toBuilder()
                        .setStatus(new String(json, StandardCharsets.UTF_8))
                        .build())
                .orElse(volume);
    }

    private Reply update(Call call) {
        volumes().require(call.path("name"));
        throw new ApiException(
                400,
                "only cluster (CSI) volumes can be updated, and Skep does not support them; remove and recreate the volume");
    }

    private Reply remove(Call call) {
        String name = call.path("name");
        if (volumes().all().stream().anyMatch(volume -> volume.getName().equals(name) && isPinned(volume))) {
            throw new ApiException(
                    409,
                    "remove " + name + ": the swarm tracks this volume's data; on a manager, run \"skep volume rm "
                            + name + "\", with \"--node NODE\" to delete only old data");
        }
        Volume found = volumes().find(name);
        if (found != null && isBusy(found)) {
            throw new ApiException(
                    409,
                    "remove " + name
                            + ": volume is in use by an operation on its data; on a manager, see \"skep status\", or run \"skep volume rm "
                            + name + "\", which waits for it");
        }
        volumes().remove(name, call.flag("force"));
        return Reply.empty(204);
    }

    /** A pinned volume is unused between two tasks and after its stack is removed, and must outlast both. */
    private boolean isPinned(Volume volume) {
        return VolumeGeneration.isMarked(volume) && isInSwarm();
    }

    /** Docker's endpoints work without a manager, so they check what this node is doing with the data. */
    private boolean isBusy(Volume volume) {
        return VolumeGeneration.appliesTo(volume)
                && volumes().replicas().users().isUsed(Path.of(volume.getMountpoint()));
    }

    private boolean isSetAside(Volume volume) {
        return Volumes.isOldData(volume) && isInSwarm();
    }

    private boolean isInSwarm() {
        return node.status().state() != SwarmNode.LocalState.INACTIVE;
    }

    private Reply prune(Call call) {
        Filters filters = call.filters("all", "label", "label!");
        boolean all = call.version().before(1, 42) || (filters.has("all") && filters.flag("all"));
        Volumes.PruneReport pruned = volumes().prune(volume -> {
            Map<String, String> labels = volume.getLabelsMap();
            return (all || labels.containsKey(ANONYMOUS))
                    && filters.matchesPruneLabels(labels)
                    && !isPinned(volume)
                    && !isBusy(volume)
                    && !isSetAside(volume);
        });
        return Reply.json(JsonOut.object(out -> {
            out.texts("VolumesDeleted", pruned.names());
            out.number("SpaceReclaimed", pruned.bytes());
        }));
    }
}
