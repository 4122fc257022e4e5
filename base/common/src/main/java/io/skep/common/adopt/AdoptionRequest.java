package io.skep.common.adopt;

import io.skep.common.json.JsonView;
import java.util.List;
import java.util.Map;

/**
 * The input of the steps that adopt a Compose host.
 *
 * @param containers the IDs of all containers that the plan was made for
 * @param volumes the volumes that get another name or more labels; all others keep theirs
 * @param imageNames further names for images, each with the image's ID in Docker
 * @param sharesCluster whether the cluster has other hosts, so that this one cannot undo its adoption alone
 * @param keepsCompose whether the projects stay containers of Docker Compose
 */
public record AdoptionRequest(
        List<String> containers,
        List<MovedVolume> volumes,
        Map<String, String> imageNames,
        boolean sharesCluster,
        boolean keepsCompose) {
    public AdoptionRequest {
        containers = List.copyOf(containers);
        volumes = List.copyOf(volumes);
        imageNames = Map.copyOf(imageNames);
    }

    public AdoptionRequest(
            List<String> containers, List<MovedVolume> volumes, Map<String, String> imageNames, boolean sharesCluster) {
        this(containers, volumes, imageNames, sharesCluster, false);
    }

    public static AdoptionRequest read(JsonView json) {
        return new AdoptionRequest(
                json.strings("Containers"),
                json.list("Volumes").stream().map(MovedVolume::read).toList(),
                json.texts("ImageNames"),
                json.flag("SharesCluster"),
                json.flag("KeepsCompose"));
    }

    public Map<String, Object> json() {
        return Map.of(
                "Containers",
                containers,
                "Volumes",
                volumes.stream().map(MovedVolume::json).toList(),
                "ImageNames",
                imageNames,
                "SharesCluster",
                sharesCluster,
                "KeepsCompose",
                keepsCompose);
    }
}
