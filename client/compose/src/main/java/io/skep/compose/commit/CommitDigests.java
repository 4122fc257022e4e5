package io.skep.compose.commit;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.skep.common.Digests;
import io.skep.common.json.JsonView;
import io.skep.compose.deploy.ServiceImage;
import io.skep.compose.file.Diagnostics;
import io.skep.compose.ship.LocalTree;
import io.skep.compose.spec.DeployedStack;
import io.skep.compose.spec.Shipment;
import io.skep.compose.spec.StackModel;
import io.skep.http.JsonText;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Identifies what a commit asks of one stack: its merged Compose files with their variables, and the content of its
 * secrets, configs, mounts and builds. Neither the cluster's state nor a registry affects it, nor any other file.
 *
 * @param withoutBuilds covers all but the content of the builds
 * @param withSources also covers the inputs of the builds
 */
record CommitDigests(String withoutBuilds, String withSources) {
    static CommitDigests of(CommitProject project) throws IOException {
        // The deployment reports the same findings.
        Diagnostics ignored = new Diagnostics();
        StackModel stack = project.convert(DeployedStack.NONE, ignored);
        Map<String, String> contents = new TreeMap<>();
        for (StackModel.Data data : stack.data()) {
            contents.put(data.kind() + " " + data.name(), digest(List.of(new JsonView(data.spec()).text("Data"))));
        }
        for (Shipment shipment : stack.shipments()) {
            contents.put(
                    shipment.key(),
                    LocalTree.read(
                                    project.files().resolve(shipment.path()),
                                    _ -> true,
                                    Set.of(),
                                    Long.MAX_VALUE,
                                    _ -> {})
                            .digest());
        }
        String withoutBuilds = digest(List.of(
                project.project().document(),
                stack.inactiveServices().stream().sorted().toList(),
                contents));
        Map<String, String> sources = new TreeMap<>();
        project.builds(stack, ignored).forEach((service, inputs) -> sources.put(service, inputs.digest(List.of())));
        return new CommitDigests(withoutBuilds, digest(List.of(withoutBuilds, sources)));
    }

    /** Covers the images instead of their sources, which may include files that no build reads. */
    String withImages(Map<String, ServiceImage> built) {
        Map<String, String> references = new TreeMap<>();
        built.forEach((service, image) -> references.put(service, image.reference()));
        return digest(List.of(withoutBuilds, references));
    }

    private static String digest(Object value) {
        return Digests.of(
                JsonText.compact(Objects.requireNonNull(sorted(value))).getBytes(UTF_8));
    }

    private static @Nullable Object sorted(@Nullable Object value) {
        return switch (value) {
            case Map<?, ?> map -> {
                Map<String, @Nullable Object> members = new TreeMap<>();
                map.forEach((key, member) -> members.put(String.valueOf(key), sorted(member)));
                yield members;
            }
            case List<?> list -> {
                List<@Nullable Object> items = new ArrayList<>();
                list.forEach(item -> items.add(sorted(item)));
                yield items;
            }
            case null -> null;
            default -> value.toString();
        };
    }
}
