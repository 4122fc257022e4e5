package io.skep.compose.file;

import io.skep.compose.file.ComposeNode.Effect;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.UnaryOperator;

/** The rules by which a later file, or a service with {@code extends}, changes earlier values. */
final class ComposeMerge {
    private ComposeMerge() {}

    static ComposeNode merge(ComposeNode earlier, ComposeNode later) {
        if (later.effect != Effect.MERGE || !earlier.isPresent() || changesLogDriver(earlier, later)) {
            return later;
        }
        if (later.isMapping()) {
            Map<String, ComposeNode> members = new LinkedHashMap<>(earlier.allMembers());
            later.allMembers().forEach((name, member) -> members.merge(name, member, ComposeMerge::merge));
            return later.withValue(members);
        }
        return switch (later.key.type) {
            case TEXTS, PATHS, HOSTS, LIST -> {
                List<ComposeNode> items = new ArrayList<>(earlier.items());
                items.addAll(later.items());
                yield later.withValue(unique(later.key, items));
            }
            default -> later;
        };
    }

    /** A new log driver discards the earlier options, which are specific to their driver. */
    private static boolean changesLogDriver(ComposeNode earlier, ComposeNode later) {
        return later.key.path.equals("services.*.logging")
                && earlier.get("driver").isPresent()
                && later.get("driver").isPresent()
                && !earlier.get("driver").text().equals(later.get("driver").text());
    }

    /** Keeps the last of several items with the same identity, such as the same mount target. */
    static List<ComposeNode> unique(ComposeKey key, List<ComposeNode> items) {
        Map<String, ComposeNode> unique = new LinkedHashMap<>();
        items.forEach(item -> unique.put(identity(key, item), item));
        return List.copyOf(unique.values());
    }

    private static String identity(ComposeKey key, ComposeNode item) {
        String target = item.get("target").or(item.get("source")).text();
        return switch (key.path) {
            case "services.*.volumes", "services.*.devices" -> target.replaceFirst("/$", "");
            case "services.*.secrets" -> target.startsWith("/") ? target : "/run/secrets/" + target;
            case "services.*.configs" -> target.startsWith("/") ? target : "/" + target;
            case "services.*.env_file" -> item.get("path").text();
            case "services.*.ports" ->
                String.join(
                        " ",
                        item.get("host_ip").text(),
                        item.get("published").text(),
                        String.valueOf(item.get("target").number()),
                        item.get("protocol").text().replace("tcp", ""));
            case "networks.*.ipam.config" -> item.get("subnet").text();
            default -> String.valueOf(item.plain(UnaryOperator.identity()));
        };
    }
}
