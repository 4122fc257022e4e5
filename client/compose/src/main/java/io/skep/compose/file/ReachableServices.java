package io.skep.compose.file;

import io.skep.common.label.SkepLabel;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Finds the services that a command may use: those that it names, and all that they refer to. It errs on the side of
 * more.
 */
final class ReachableServices {
    private ReachableServices() {}

    /** @param named as in the files or in the cluster; none for all */
    static Set<String> from(
            List<String> named, boolean withDependencies, String project, Map<String, ComposeNode> services) {
        if (named.isEmpty()) {
            return services.keySet();
        }
        Map<String, List<String>> keysByName = new HashMap<>();
        services.forEach((key, service) -> Stream.of(
                        key,
                        project + "_" + key,
                        project + "_" + key.replace('.', '-'),
                        service.get("container_name").text())
                .filter(name -> !name.isEmpty())
                .forEach(name ->
                        keysByName.computeIfAbsent(name, _ -> new ArrayList<>()).add(key)));
        Set<String> reached = new HashSet<>();
        Deque<String> open = new ArrayDeque<>(named);
        while (!open.isEmpty()) {
            for (String key : keysByName.getOrDefault(open.remove(), List.of())) {
                if (reached.add(key) && withDependencies) {
                    open.addAll(references(Objects.requireNonNull(services.get(key))));
                }
            }
        }
        return reached;
    }

    private static List<String> references(ComposeNode service) {
        List<String> names = new ArrayList<>(service.get("depends_on").members().keySet());
        ComposeNode label = service.get("deploy").get("labels").get(SkepLabel.DEPENDS_ON.key());
        Stream.concat(service.get("links").items().stream(), Stream.of(service.get("network_mode"), label))
                .forEach(value -> names.addAll(List.of(value.text().split("[:,?\\s]", -1))));
        return names;
    }
}
