package io.skep.daemon.adopt;

import io.skep.api.json.RecordJson;
import io.skep.apitypes.finding.AdoptionFindings;
import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.common.ApiVersion;
import io.skep.common.EngineException;
import io.skep.common.JsonView;
import io.skep.engine.Engine;
import io.skep.engine.record.CreateNetwork;
import io.skep.engine.record.CreateVolume;
import io.skep.engine.volume.Volumes;
import io.skep.http.ApiClient;
import io.skep.http.ApiRequest;
import io.skep.http.EngineConnection;
import io.skep.image.ImageProgress;
import io.skep.image.Images;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Copies Docker's images, volumes and local networks into an engine that has run no container yet. */
final class DockerDataCopy {
    private DockerDataCopy() {}

    static boolean isLocal(JsonView volume) {
        return volume.text("Driver").equals(Volumes.LOCAL);
    }

    /** Copies the images that are missing. Docker must be running. */
    static void images(Engine engine) throws IOException, InterruptedException {
        Images images = engine.images();
        for (JsonView image : LocalApi.get("/images/json").list()) {
            String id = image.text("Id");
            List<String> names = Stream.concat(image.list("RepoTags").stream(), image.list("RepoDigests").stream())
                    .map(JsonView::text)
                    .filter(name -> !name.startsWith("<none>"))
                    .toList();
            try {
                String loaded = has(images, id) ? id : load(images, id);
                names.forEach(name -> images.restoreName(loaded, name));
            } catch (EngineException | IOException e) {
                throw new IOException(
                        "failed to copy image " + (names.isEmpty() ? id : names.getFirst()) + ": " + e.getMessage(), e);
            }
        }
    }

    private static boolean has(Images images, String id) {
        try {
            var _ = images.queries().inspect(id, "", false);
            return true;
        } catch (EngineException e) {
            if (e.kind() != EngineException.Kind.NOT_FOUND) {
                throw e;
            }
            return false;
        }
    }

    /** Returns the image's ID or name here; with Docker's containerd image store the ID is another one. */
    private static String load(Images images, String id) throws IOException, InterruptedException {
        List<String> loaded = new ArrayList<>();
        ApiClient api = LocalApi.client();
        try (EngineConnection connection = api.connect()) {
            InputStream archive = api.stream(connection, ApiRequest.get(LocalApi.versioned("/images/" + id + "/get")))
                    .bodyStream();
            images.load(archive, List.of(), progress -> {
                if (progress instanceof ImageProgress.Output(String line) && line.startsWith("Loaded image")) {
                    loaded.add(line.substring(line.indexOf(": ") + 2).strip());
                }
            });
        }
        if (loaded.isEmpty()) {
            throw new IOException("Docker's archive contains no image");
        }
        return loaded.getFirst();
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
                HostCommand.run("cp", "--archive", "--reflink=auto", source + "/.", target);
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
