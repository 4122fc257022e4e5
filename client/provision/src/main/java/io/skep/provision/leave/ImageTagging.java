package io.skep.provision.leave;

import io.skep.apitypes.stack.StackRoutes;
import io.skep.common.files.ShippedFiles;
import io.skep.common.json.JsonView;
import io.skep.common.label.StackLabels;
import io.skep.http.ApiClient;
import java.io.IOException;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Stream;

/** Chooses the tags of the returning images, so that each tag on the host means the image that ran under it. */
final class ImageTagging {
    private final ApiClient host;
    private final Map<String, String> references = new HashMap<>();

    /** The digests that services run under each tag. */
    private final Map<String, Set<String>> versions = new HashMap<>();

    /** The IDs of the images that the host's other containers run. */
    private final Set<String> inUse = new HashSet<>();

    /** @param stacks those that a tag on the host concerns */
    ImageTagging(ApiClient manager, ApiClient host, ClusterContents cluster, Set<String> stacks) throws IOException {
        this.host = host;
        for (String stack : stacks) {
            for (JsonView service : cluster.servicesOf(stack)) {
                String reference = pinned(manager, service);
                references.put(service.text("ID"), reference);
                versions.computeIfAbsent(tagOf(reference), _ -> new HashSet<>()).add(digest(reference));
            }
        }
        host.list("/containers/json?all=1").stream()
                .filter(container -> !container.has("Labels", "com.docker.swarm.task.id"))
                .forEach(container -> inUse.add(container.text("ImageID")));
    }

    /** A tag alone may mean another image on the host than on the node of the task. */
    private static String pinned(ApiClient manager, JsonView service) throws IOException {
        String image = ClusterContents.container(service).text("Image");
        if (image.contains("sha256:") || !service.has("Spec", "Labels", StackLabels.NAMESPACE)) {
            return image;
        }
        return manager.call(StackRoutes.IMAGES.at(ClusterContents.stack(service))).stream()
                .filter(replica -> replica.service().equals(ClusterContents.name(service)))
                .flatMap(replica -> Stream.ofNullable(replica.image()))
                .filter(found -> !found.digest().isEmpty())
                .map(found -> image + "@" + found.digest())
                .findFirst()
                .orElse(image);
    }

    String reference(JsonView service) {
        return Objects.requireNonNull(references.get(service.text("ID")));
    }

    /** Returns the ID of an image on the host, or an empty string. */
    String idOnHost(String reference) throws IOException {
        return host.find("/images/" + reference + "/json").text("Id");
    }

    /** Returns the tag of {@code wanted}, or a new one if others need another image under that. */
    String tag(JsonView service, String wanted) throws IOException {
        String tag = tagOf(wanted);
        String reference = reference(service);
        String present = idOnHost(tag);
        boolean contested = inUse.contains(present)
                || versions.getOrDefault(tag, Set.of()).stream().anyMatch(other -> !other.equals(digest(reference)));
        boolean holdsIt = !present.isEmpty() && present.equals(idOnHost(reference));
        return contested && !holdsIt ? tag + "-skep" + ShippedFiles.nameSuffix(reference) : tag;
    }

    /** Returns the short name and the tag of a reference. One without a tag of its own does not become the latest. */
    static String tagOf(String reference) {
        String name = reference
                .replaceFirst("^sha256:.*", "image")
                .replaceFirst("@.*", "")
                .replaceFirst("^docker\\.io/(library/)?", "");
        if (name.matches(".*:[^/]*")) {
            return name;
        }
        return name + (reference.contains("sha256:") ? ":skep" + ShippedFiles.nameSuffix(reference) : ":latest");
    }

    private static String digest(String reference) {
        return reference.substring(reference.indexOf('@') + 1);
    }
}
