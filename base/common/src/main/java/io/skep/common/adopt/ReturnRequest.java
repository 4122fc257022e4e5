package io.skep.common.adopt;

import io.skep.common.json.JsonView;
import java.util.List;
import java.util.Map;

/**
 * The input of the steps that hand a host's volumes and images back to Docker.
 *
 * @param volumes none may be replicated
 * @param images the tags that Docker gets, each with the image's name or ID in Skep
 * @param projects the Compose projects whose old containers Docker must not keep
 */
public record ReturnRequest(List<MovedVolume> volumes, Map<String, String> images, List<String> projects) {
    public ReturnRequest {
        volumes = List.copyOf(volumes);
        images = Map.copyOf(images);
        projects = List.copyOf(projects);
    }

    public static ReturnRequest read(JsonView json) {
        return new ReturnRequest(
                json.list("Volumes").stream().map(MovedVolume::read).toList(),
                json.texts("Images"),
                json.strings("Projects"));
    }

    public Map<String, Object> json() {
        return Map.of(
                "Volumes", volumes.stream().map(MovedVolume::json).toList(),
                "Images", images,
                "Projects", projects);
    }
}
