package io.skep.backup.file;

import com.google.protobuf.Message;
import io.skep.common.label.StackLabels;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.view.DisplayFormat;
import io.skep.store.view.RegistryNames;
import io.skep.wire.Cluster;
import io.skep.wire.VolumeRecord;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Collectors;

/** The objects of a cluster state that users know by name. */
public final class BackupContents {
    /**
     * One object.
     *
     * @param definition what the user specified, to compare two states; never shown, because it may be a secret
     */
    public record Item(String kind, String name, String id, Object definition) {
        @Override
        public String toString() {
            return kind + " " + name;
        }
    }

    private BackupContents() {}

    /** Lists the objects by kind and name. */
    public static List<Item> of(ClusterState state) {
        List<Item> items = new ArrayList<>();
        add(items, state, Kind.NODE, DisplayFormat::name, node -> node.getSpec());
        add(items, state, Kind.SERVICE, Kind.SERVICE::name, service -> service.getSpec());
        add(items, state, Kind.NETWORK, Kind.NETWORK::name, network -> network.getSpec());
        add(items, state, Kind.SECRET, Kind.SECRET::name, secret -> secret.getSpec());
        add(items, state, Kind.CONFIG, Kind.CONFIG::name, config -> config.getSpec());
        add(
                items,
                state,
                Kind.VOLUME,
                VolumeRecord::getName,
                volume -> List.of(volume.getUid(), volume.getNodeId(), volume.getGeneration()));
        items.removeIf(item -> item.kind().equals(Kind.VOLUME.toString())
                && Optional.ofNullable(state.volumes().get(item.name()))
                        .filter(volume -> StackLabels.isProject(volume.getStack()))
                        .isPresent());
        add(items, state, Kind.REGISTRY_IMAGE, image -> image.getId(), image -> image.getDigest());
        items.removeIf(item -> item.kind().equals(Kind.REGISTRY_IMAGE.toString()) && RegistryNames.isDigest(item.id()));
        Cluster cluster = state.cluster();
        if (cluster != null) {
            for (var rule : cluster.getAccess().getRulesList()) {
                String name = rule.getSubject() + " as " + rule.getRole().name().toLowerCase(Locale.ROOT);
                items.add(new Item("access rule", name, "", rule));
            }
        }
        return items;
    }

    /** Counts the objects, as in "2 nodes, 1 service". */
    public static String counts(ClusterState state) {
        Map<String, Long> counts = of(state).stream()
                .collect(Collectors.groupingBy(Item::kind, LinkedHashMap::new, Collectors.counting()));
        return counts.entrySet().stream()
                .map(count -> count.getValue() + " " + count.getKey() + (count.getValue() == 1 ? "" : "s"))
                .collect(Collectors.joining(", "));
    }

    private static <T extends Message> void add(
            List<Item> items, ClusterState state, Kind<T> kind, Function<T, String> name, Function<T, ?> definition) {
        state.table(kind).values().stream()
                .map(object -> new Item(kind.toString(), name.apply(object), kind.id(object), definition.apply(object)))
                .sorted(Comparator.comparing(Item::name))
                .forEach(items::add);
    }
}
