package io.skep.operations.project;

import com.google.protobuf.ByteString;
import io.skep.common.EngineException;
import io.skep.common.json.JsonView;
import io.skep.control.project.ImageVersions;
import io.skep.engine.Engine;
import io.skep.engine.container.Container;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.CreateContainer;
import io.skep.engine.record.CreateNetwork;
import io.skep.engine.record.CreateVolume;
import io.skep.engine.record.HostConfig;
import io.skep.engine.record.NetworkRecord;
import io.skep.http.BridgeNetworks;
import io.skep.http.ContainerRequests;
import io.skep.http.DockerSnapshot;
import io.skep.http.JsonText;
import io.skep.http.PlainContainers;
import io.skep.network.Networks;
import io.skep.wire.ProjectBackup;
import io.skep.wire.ProjectRecipe;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The containers, volumes and networks of a recipe, in the JSON of the API, which every later release reads. */
public final class RecipeObjects {
    private final DockerSnapshot all;
    private final List<JsonView> own;

    public RecipeObjects(ProjectRecipe recipe) throws IOException {
        all = DockerSnapshot.parse(recipe.getObjects().toByteArray());
        own = new PlainContainers(
                        all,
                        all.containers().stream()
                                .filter(container -> container.has("Config"))
                                .toList())
                .all();
    }

    /** Adds a project's objects to a recipe. Of another project's container, it needs only the name. */
    static void describe(
            Engine engine,
            DockerJson json,
            List<ContainerRecord> members,
            List<String> otherVolumes,
            ProjectRecipe.Builder recipe)
            throws IOException {
        Map<String, Object> containers = new TreeMap<>();
        Set<String> volumes = new TreeSet<>(otherVolumes);
        Set<String> networks = new TreeSet<>();
        for (ContainerRecord record : members) {
            containers.put(record.getId(), json.inspect(record).fields());
            for (String id : joined(record)) {
                Container other = engine.containers().find(each -> each.getId().equals(id));
                if (other != null) {
                    containers.putIfAbsent(
                            id, Map.of("Id", id, "Name", "/" + other.record().getName()));
                }
            }
            record.getMountsList().stream()
                    .filter(mount -> mount.getType().equals("volume"))
                    .forEach(mount -> volumes.add(mount.getName()));
            networks.addAll(record.getEndpointsMap().keySet());
            if (record.getState().getPid() != 0) {
                recipe.putListening(
                        record.getId(),
                        ProjectRecipe.Ports.newBuilder()
                                .addAllTcp(
                                        Readiness.servesOthers(engine, record)
                                                ? List.of()
                                                : Readiness.servicePorts(record))
                                .build());
            }
        }
        List<Map<String, @Nullable Object>> inspected = new ArrayList<>();
        for (NetworkRecord network : engine.networks().named(networks)) {
            JsonView shown = json.write(network.toBuilder().clearContainers().build());
            inspected.add(shown.fields());
            if (network.getScope().equals("local") && !Networks.isPredefined(network)) {
                Map<String, Object> request = BridgeNetworks.request(shown);
                request.put("Labels", network.getLabelsMap());
                recipe.addNetworksBuilder()
                        .setId(network.getId())
                        .setRequest(ByteString.copyFromUtf8(JsonText.compact(request)));
            }
        }
        List<Map<String, @Nullable Object>> stored = new ArrayList<>();
        for (String name : volumes) {
            stored.add(json.write(engine.volumes().require(name)).fields());
        }
        recipe.setObjects(ByteString.copyFromUtf8(JsonText.compact(
                Map.of("Containers", List.copyOf(containers.values()), "Volumes", stored, "Networks", inspected))));
    }

    /** Returns a project's images, without the places that have them. */
    static Collection<ProjectRecipe.Image.Builder> images(Engine engine, List<ContainerRecord> members) {
        Map<String, ProjectRecipe.Image.Builder> images = new TreeMap<>();
        for (ContainerRecord record : members) {
            record.getMountsList().stream()
                    .filter(mount -> mount.getType().equals("image"))
                    .forEach(mount -> images.computeIfAbsent(
                            mount.getSource(),
                            id -> ProjectRecipe.Image.newBuilder().setId(id).addNames(mount.getName())));
            ProjectRecipe.Image.Builder image = images.computeIfAbsent(
                    record.getImageId(),
                    id -> ProjectRecipe.Image.newBuilder()
                            .setId(id)
                            .setPlatform(record.getPlatform())
                            .setVersion(version(engine, record)));
            if (!image.getNamesList().contains(record.getConfig().getImage())) {
                image.addNames(record.getConfig().getImage());
            }
        }
        return images.values();
    }

    static CreateNetwork request(DockerJson json, ProjectBackup.Network network) throws IOException {
        return json.read(network.getRequest().toByteArray(), CreateNetwork.getDefaultInstance());
    }

    /** Returns the IDs of the containers whose namespaces a container joins. */
    static List<String> joined(ContainerRecord record) {
        HostConfig host = record.getHostConfig();
        return Stream.of(host.getNetworkMode(), host.getPidMode(), host.getIpcMode())
                .filter(mode -> mode.startsWith("container:"))
                .map(mode -> mode.substring("container:".length()))
                .toList();
    }

    /** Returns the project's containers, each after those whose namespaces it joins. */
    public List<JsonView> containers() {
        return own;
    }

    /** Returns the names of the other projects' containers that a running one needs. */
    List<String> foreignContainers() {
        PlainContainers plain = new PlainContainers(all, own);
        return own.stream()
                .filter(DockerSnapshot::isRunning)
                .flatMap(container -> plain.missingDependencies(container).stream())
                .distinct()
                .toList();
    }

    List<JsonView> networks() {
        return all.networks();
    }

    List<JsonView> volumes() {
        return all.volumes();
    }

    CreateVolume volumeRequest(String name) {
        JsonView volume = all.volume(name);
        return CreateVolume.newBuilder()
                .setName(name)
                .setDriver(volume.text("Driver"))
                .putAllDriverOpts(volume.texts("Options"))
                .putAllLabels(volume.texts("Labels"))
                .build();
    }

    /** Returns the request for a container, with its image's ID and all its mounts by name. */
    CreateContainer request(DockerJson json, JsonView container) throws IOException {
        // Through text, because the reader takes only the types of parsed JSON.
        byte[] text = JsonText.compact(
                        new ContainerRequests(all, container).creationWithNetworks(container.text("Image")))
                .getBytes(StandardCharsets.UTF_8);
        return json.read(text, CreateContainer.getDefaultInstance());
    }

    /** Watchtower copies the labels of a container to its successor, so those may have the former version. */
    public static String version(Engine engine, ContainerRecord record) {
        try {
            return record.getConfig().containsLabels(ImageVersions.LABEL)
                    ? ImageVersions.version(engine.containers().imageLabels(record))
                    : "";
        } catch (EngineException _) {
            // Its image has been removed by force.
            return "";
        }
    }
}
