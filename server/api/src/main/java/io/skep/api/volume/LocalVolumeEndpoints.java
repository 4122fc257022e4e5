package io.skep.api.volume;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.apitypes.None;
import io.skep.apitypes.volume.LocalVolumeCalls;
import io.skep.common.EngineException;
import io.skep.control.model.ProtoTimes;
import io.skep.engine.Engine;
import io.skep.engine.container.VolumeUsers;
import io.skep.engine.record.Volume;
import io.skep.engine.volume.DockerEngineVolumes;
import io.skep.engine.volume.VolumeGeneration;
import io.skep.engine.volume.Volumes;
import io.skep.operations.EngineProvider;
import io.skep.operations.volume.NewVolumeCheck;
import io.skep.operations.volume.NodeContents;
import io.skep.operations.volume.NodePaths;
import io.skep.operations.volume.NodeVolumes;
import io.skep.wire.DataContents;
import io.skep.wire.LocalVolume;
import io.skep.wire.LocalVolumes;
import io.skep.wire.VolumeSurvey;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Map;
import java.util.Set;

/** Lets managers list and remove this node's volumes. Only node calls reach it; {@link NodeVolumes} is its client. */
public final class LocalVolumeEndpoints {
    private final EngineProvider engineProvider;

    public LocalVolumeEndpoints(EngineProvider engineProvider) {
        this.engineProvider = engineProvider;
    }

    public void addTo(Router router) {
        router.add(
                LocalVolumeCalls.LIST,
                Router.InputMode.WHOLE,
                call -> list(call.raw().body(), call.query().size()));
        router.add(LocalVolumeCalls.REMOVE, call -> remove(call.path("name")));
        router.add(
                LocalVolumeCalls.BIND_SOURCES,
                Router.InputMode.WHOLE,
                call -> reply(
                        NodePaths.inspect(VolumeSurvey.parseFrom(call.raw().body()))));
        DockerEngineVolumes docker = new DockerEngineVolumes(Path.of("/"));
        router.add(
                LocalVolumeCalls.IN_DOCKER,
                call -> NewVolumeCheck.findInDocker(docker, call.bodyFromNode().names()));
        ProjectNodeEndpoint.addToNode(router);
        router.add(
                LocalVolumeCalls.CONTENTS,
                Router.InputMode.WHOLE,
                call -> reply(NodeContents.inspect(
                        DataContents.parseFrom(call.raw().body()),
                        engineProvider.engine().volumes())));
        VolumeComparisonEndpoints.addToNode(router, engineProvider);
        new LocalTransferEndpoints(engineProvider).addTo(router);
        new LocalFileEndpoints(engineProvider).addTo(router);
    }

    /** The body has one name per line, or is empty for all volumes. */
    private Reply list(ByteString body, boolean withSizes) {
        Set<String> names = Set.copyOf(body.toStringUtf8().lines().toList());
        Engine engine = engineProvider.engineOrNull();
        LocalVolumes.Builder found = LocalVolumes.newBuilder();
        if (engine != null) {
            for (Volume volume : engine.volumes().all()) {
                if ((names.isEmpty() || names.contains(volume.getName())) && !VolumeGeneration.hasLostData(volume)) {
                    found.addVolumes(describe(engine.volumes(), volume, withSizes));
                }
            }
        }
        return reply(found.build());
    }

    private static Reply reply(Message message) {
        return new Reply.Buffered(200, "application/x-protobuf", message.toByteString(), Map.of());
    }

    private static LocalVolume describe(Volumes volumes, Volume volume, boolean withSize) {
        LocalVolume.Builder described = LocalVolume.newBuilder()
                .setName(volume.getName())
                .setExternal(!VolumeGeneration.appliesTo(volume))
                .setVacant(VolumeGeneration.isVacant(volume))
                .setMountpoint(volume.getMountpoint())
                .setDriver(volume.getDriver())
                .putAllOptions(volume.getOptionsMap())
                .putAllLabels(volume.getLabelsMap());
        if (!described.getExternal()) {
            described.setCreatedAt(ProtoTimes.timestamp(Instant.parse(volume.getCreatedAt())));
            long size = withSize ? size(volumes, volume) : -1;
            if (size >= 0) {
                described.setSizeBytes(size);
            }
        }
        return described.build();
    }

    private static long size(Volumes volumes, Volume volume) {
        try {
            return volumes.usage(volume.getName()).getSize();
        } catch (EngineException e) {
            // Removed since it was listed.
            return -1;
        }
    }

    /** Also removes the stopped task containers that use the volume, which the task history would keep. */
    private None remove(String name) throws InterruptedException {
        Engine engine = engineProvider.engine();
        new VolumeUsers(engine.containers(), engine.volumes()).remove(name);
        return None.NONE;
    }
}
