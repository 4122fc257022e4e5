package io.skep.daemon.adopt;

import io.skep.api.json.RecordJson;
import io.skep.apitypes.finding.AdoptionFindings;
import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.common.ApiVersion;
import io.skep.common.EngineException;
import io.skep.common.json.JsonView;
import io.skep.engine.Engine;
import io.skep.engine.record.CreateNetwork;
import io.skep.engine.record.CreateVolume;
import io.skep.engine.volume.Volumes;
import io.skep.http.DockerSnapshot;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Copies Docker's images, volumes and local networks into an engine that has run no container yet. */
final class DockerDataCopy {
    private DockerDataCopy() {}

    static boolean isLocal(JsonView volume) {
        return volume.text("Driver").equals(Volumes.LOCAL);
    }

    /** Copies the images that are missing. Docker must be running. */
    static void images(Engine engine) throws IOException, InterruptedException {
        Map<String, String> failures = new DockerImageCopy(engine.images(), Map.of())
                .copy(DockerSnapshot.query(LocalApi.client()).images());
        if (!failures.isEmpty()) {
            throw new IOException(String.join("; ", failures.values()));
        }
    }

    /** Copies the volumes, replacing what an interrupted run has copied. Docker must be stopped. */
    static void volumes(Engine engine, DockerHostRecord docker) throws IOException, InterruptedException {
        for (JsonView volume : docker.volumes()) {
            Path source = Path.of(volume.text("Mountpoint"));
            // The anonymous volumes of "docker run --rm" went with their containers.
            if (!isLocal(volume) || Files.notExists(source)) {
                continue;
            }
            Map<String, @Nullable Object> request = volume.fields();
            request.put("DriverOpts", request.get("Options"));
            engine.volumes().remove(volume.text("Name"), true);
            String target = engine.volumes()
                    .create(RecordJson.read(request, CreateVolume.getDefaultInstance(), ApiVersion.NEWEST))
                    .getMountpoint();
            // The data of a volume with a device, such as an NFS share, is not on this host.
            if (volume.text("Options", "device").isEmpty()) {
                CheckedCopy.run(source, Path.of(target));
            }
        }
    }

    /** Creates the local networks with their subnets. Docker's bridges must be gone. */
    static void networks(Engine engine, DockerHostRecord docker, Consumer<Finding> report) {
        List<JsonView> networks = new ArrayList<>(docker.localNetworks());
        networks.sort(Comparator.comparing(network -> !isConfigOnly(network)));
        for (JsonView network : networks) {
            Map<String, @Nullable Object> request = network.fields();
            request.remove("Scope");
            if (isConfigOnly(network)) {
                request.remove("Driver");
            }
            if (!network.text("ConfigFrom", "Network").isEmpty()) {
                request.keySet().retainAll(List.of("Name", "Driver", "ConfigFrom", "Internal", "Attachable"));
            }
            try {
                engine.networks()
                        .create(RecordJson.read(request, CreateNetwork.getDefaultInstance(), ApiVersion.NEWEST));
            } catch (EngineException e) {
                if (e.kind() != EngineException.Kind.CONFLICT) {
                    report.accept(AdoptionFindings.warning(
                            FindingCode.ADOPTION_NETWORK_NOT_COPIED,
                            "local network " + network.text("Name") + " is not taken over: " + e.text()));
                }
            }
        }
    }

    private static boolean isConfigOnly(JsonView network) {
        return Boolean.TRUE.equals(network.at("ConfigOnly").value());
    }
}
