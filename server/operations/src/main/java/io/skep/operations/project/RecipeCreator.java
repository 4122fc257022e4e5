package io.skep.operations.project;

import io.skep.common.EngineException;
import io.skep.common.Times;
import io.skep.common.container.ProjectMember;
import io.skep.common.json.JsonView;
import io.skep.engine.Engine;
import io.skep.engine.container.Container;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.ContainerStatus;
import io.skep.engine.record.CreateNetwork;
import io.skep.engine.record.ImageInspect;
import io.skep.http.DockerSnapshot;
import io.skep.image.ImageQueries;
import io.skep.wire.ProjectBackup;
import io.skep.wire.ProjectRecipe;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;

/** Creates the networks, volumes and containers of a recipe, and removes the project's other containers. */
final class RecipeCreator {
    private final Engine engine;
    private final DockerJson json;
    private final String name;
    private final boolean trusted;
    private final List<String> warnings;

    /**
     * @param trusted whether a newer image of the recipe may take a tag that another app uses
     * @param warnings receives them
     */
    RecipeCreator(Engine engine, DockerJson json, String name, boolean trusted, List<String> warnings) {
        this.engine = engine;
        this.json = json;
        this.name = name;
        this.trusted = trusted;
        this.warnings = warnings;
    }

    /**
     * Returns the IDs of the containers to start. They keep them, because Compose's hashes include those of joined
     * ones.
     */
    List<String> create(ProjectRecipe recipe, Predicate<String> mayTag) throws IOException, InterruptedException {
        RecipeObjects objects = new RecipeObjects(recipe);
        for (Container container : ProjectInstaller.outdated(engine, name, objects)) {
            engine.containers().remove(container, true, false);
        }
        giveNames(recipe, mayTag);
        for (ProjectBackup.Network network : recipe.getNetworksList()) {
            createNetwork(network);
        }
        objects.volumes().forEach(volume -> engine.volumes().create(objects.volumeRequest(volume.text("Name"))));

        List<String> running = new ArrayList<>();
        for (JsonView container : objects.containers()) {
            String id = container.text("Id");
            try {
                if (engine.containers().find(record -> record.getId().equals(id)) == null) {
                    engine.containers().createAs(identity(container), objects.request(json, container));
                }
            } catch (EngineException e) {
                String failure = "failed to create container " + DockerSnapshot.name(container) + ": " + e.text();
                if (DockerSnapshot.isRunning(container)) {
                    throw new IOException(failure, e);
                }
                warnings.add(failure);
            }
            // A command of "docker compose run" must not run twice.
            if (DockerSnapshot.isRunning(container)
                    && !DockerSnapshot.label(container, ProjectMember.ONE_OFF).equalsIgnoreCase("true")) {
                running.add(id);
            }
        }
        return running;
    }

    void giveNames(ProjectRecipe recipe, Predicate<String> mayTag) {
        recipe.getImagesList()
                .forEach(image -> image.getNamesList().stream().filter(mayTag).forEach(tag -> giveName(image, tag)));
    }

    private static ContainerRecord identity(JsonView container) {
        ContainerRecord.Builder record = ContainerRecord.newBuilder()
                .setId(container.text("Id"))
                .setName(DockerSnapshot.name(container))
                .setCreated(Times.of(Instant.parse(container.text("Created"))));
        record.getConfigBuilder().setImage(container.text("Config", "Image"));
        JsonView state = container.at("State");
        if (state.text("Status").equals("exited")) {
            record.getStateBuilder()
                    .setStatus(ContainerStatus.EXITED)
                    .setStoppedByUser(state.number("ExitCode") != 0)
                    .setStartedAt(Times.of(Instant.parse(state.text("StartedAt"))))
                    .setFinishedAt(Times.of(Instant.parse(state.text("FinishedAt"))))
                    .setExitCode((int) state.number("ExitCode"));
        }
        return record.build();
    }

    /** Compose recreates a container whose tag means another image. But another app must not be downgraded that way. */
    private void giveName(ProjectRecipe.Image image, String tag) {
        ImageQueries images = engine.images().queries();
        if (image.getId().contains(tag.replaceFirst("^sha256:", "")) || !images.has(image.getId())) {
            return;
        }
        if (images.has(tag)) {
            ImageInspect present = images.inspect(tag, "", false);
            if (present.getId().equals(image.getId())) {
                return;
            }
            Container other = engine.containers()
                    .find(record -> !ProjectInstaller.belongsTo(name, record)
                            && record.getImageId().equals(present.getId())
                            && record.getConfig().getImage().equals(tag));
            if (other != null && !(trusted && isNewer(images.inspect(image.getId(), "", false), present))) {
                warnings.add("the tag " + tag + " stays with the image of container "
                        + other.record().getName()
                        + ", so \"docker compose up\" would update this project; pin its version in the Compose file");
                return;
            }
        }
        engine.images().restoreName(image.getId(), tag);
    }

    private static boolean isNewer(ImageInspect one, ImageInspect other) {
        return one.getCreated().compareTo(other.getCreated()) > 0;
    }

    /** Its ID gives the bridge its former name, which firewall rules may have. */
    private void createNetwork(ProjectBackup.Network network) throws IOException {
        CreateNetwork request = RecipeObjects.request(json, network);
        if (!engine.networks().named(Set.of(request.getName())).isEmpty()) {
            return;
        }
        try {
            engine.networks().createAs(network.getId(), request);
        } catch (EngineException e) {
            if (!request.getDriver().equals("bridge")) {
                throw new IOException("failed to create network " + request.getName() + ": " + e.text(), e);
            }
            engine.networks()
                    .createAs(network.getId(), request.toBuilder().clearIpam().build());
            warnings.add("network " + request.getName() + " has another subnet now: " + e.text());
        }
    }
}
