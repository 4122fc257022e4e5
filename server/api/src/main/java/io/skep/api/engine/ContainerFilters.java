package io.skep.api.engine;

import io.skep.api.http.Call;
import io.skep.api.http.Filters;
import io.skep.api.json.ContainerJson;
import io.skep.apitypes.ApiException;
import io.skep.common.EngineException;
import io.skep.common.Times;
import io.skep.engine.Engine;
import io.skep.engine.container.Container;
import io.skep.engine.container.Containers;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.ContainerState;
import io.skep.engine.record.ContainerStatus;
import io.skep.engine.record.ImageInspect;
import io.skep.image.Images;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/** The filters of {@code docker ps}. */
public final class ContainerFilters {
    private static final Set<String> STATUSES =
            Set.of("created", "running", "paused", "restarting", "removing", "exited", "dead");
    private static final Set<String> HEALTHS = Set.of("none", "starting", "healthy", "unhealthy");

    private static final String SWARM = "swarm";

    private final Filters filters;

    private ContainerFilters(Filters filters) {
        this.filters = filters;
        requireKnown("status", STATUSES);
        requireKnown("health", HEALTHS);
        requireKnown("isolation", Set.of("default"));
        requireKnown("scope", Set.of("local", SWARM));
        for (String code : filters.get("exited")) {
            try {
                Integer.parseInt(code);
            } catch (NumberFormatException e) {
                throw new ApiException(400, "invalid filter 'exited=" + code + "'");
            }
        }
    }

    /**
     * Parses a request's filters.
     *
     * @throws ApiException 400 if a key is unknown or a value is invalid
     */
    public static ContainerFilters of(Call call) {
        return new ContainerFilters(call.filters(
                "ancestor",
                "before",
                "exited",
                "expose",
                "health",
                "id",
                "is-task",
                "isolation",
                "label",
                "name",
                "network",
                "publish",
                "scope",
                "since",
                "status",
                "volume"));
    }

    private void requireKnown(String key, Set<String> known) {
        for (String value : filters.get(key)) {
            if (!known.contains(value)) {
                throw new ApiException(400, "invalid filter '" + key + "=" + value + "'");
            }
        }
    }

    /** Returns whether the filters imply that stopped containers are listed. */
    boolean includesStopped() {
        return filters.has("status") || filters.has("exited");
    }

    /** Returns whether the request covers the whole cluster rather than one node. */
    public boolean isSwarmScope() {
        return filters.get("scope").contains(SWARM);
    }

    public Filters values() {
        return filters;
    }

    /** Returns the matching containers, newest first. */
    List<Container> apply(Engine engine) {
        Collection<Container> all = engine.containers().listed();
        Instant before = created("before", engine.containers());
        Instant since = created("since", engine.containers());
        Set<String> descendants = filters.has("ancestor") ? descendants(all, engine.images()) : Set.of();
        return all.stream()
                .filter(container -> {
                    Instant made = Times.of(container.record().getCreated());
                    return (before.equals(Instant.MIN) || made.isBefore(before))
                            && (since.equals(Instant.MIN) || made.isAfter(since));
                })
                .filter(container -> !filters.has("ancestor")
                        || descendants.contains(container.record().getImageId()))
                .filter(container -> matches(container.record()))
                .toList();
    }

    private Instant created(String key, Containers containers) {
        Instant found = Instant.MIN;
        for (String reference : filters.get(key)) {
            found = Times.of(containers.require(reference).record().getCreated());
        }
        return found;
    }

    /** Applies the filters that depend only on the container's own record. */
    public boolean matches(ContainerRecord record) {
        ContainerState state = record.getState();
        return filters.matchesPattern("id", record.getId())
                && (filters.matchesPattern("name", record.getName())
                        || filters.matchesPattern("name", "/" + record.getName()))
                && filters.matchesExactly("status", Container.statusName(state.getStatus()))
                && filters.matchesExactly(
                        "health", state.hasHealth() ? state.getHealth().getStatus() : "none")
                && filters.matchesLabels("label", record.getConfig().getLabelsMap())
                && exited(state)
                && any("volume", wanted -> hasVolume(wanted, record))
                && any("network", wanted -> hasNetwork(wanted, record))
                && any("expose", wanted -> hasPort(wanted, record, false))
                && any("publish", wanted -> hasPort(wanted, record, true))
                && (!filters.has("is-task")
                        || filters.flag("is-task")
                                == record.getConfig().getLabelsMap().containsKey("com.docker.swarm.task.id"));
    }

    private boolean exited(ContainerState state) {
        return !filters.has("exited")
                || (state.getStatus() == ContainerStatus.EXITED
                        && filters.get("exited").contains(Integer.toString(state.getExitCode())));
    }

    private boolean any(String key, Predicate<String> matches) {
        return !filters.has(key) || filters.get(key).stream().anyMatch(matches);
    }

    /**
     * Returns the IDs of the containers' images that match an ancestor filter or are built on its layers. A tag refers
     * to its current image.
     */
    private Set<String> descendants(Collection<Container> all, Images images) {
        List<ImageInspect> ancestors = new ArrayList<>();
        for (String reference : filters.get("ancestor")) {
            image(images, reference).ifPresent(ancestors::add);
        }
        Set<String> ids =
                all.stream().map(container -> container.record().getImageId()).collect(Collectors.toSet());
        ids.removeIf(id -> {
            if (ancestors.stream().anyMatch(ancestor -> ancestor.getId().equals(id))) {
                return false;
            }
            List<String> layers = image(images, id)
                    .map(image -> (List<String>) image.getRootFs().getLayersList())
                    .orElse(List.of());
            return ancestors.stream()
                    .noneMatch(ancestor ->
                            extendsLayers(layers, ancestor.getRootFs().getLayersList()));
        });
        return ids;
    }

    private static boolean extendsLayers(List<String> layers, List<String> lower) {
        return layers.size() > lower.size() && layers.subList(0, lower.size()).equals(lower);
    }

    private static Optional<ImageInspect> image(Images images, String reference) {
        try {
            return Optional.of(images.queries().inspect(reference, "", false));
        } catch (EngineException e) {
            if (e.kind() == EngineException.Kind.NOT_FOUND) {
                return Optional.empty();
            }
            throw e;
        }
    }

    private static boolean hasVolume(String wanted, ContainerRecord record) {
        return record.getMountsList().stream()
                .anyMatch(mount -> mount.getName().equals(wanted)
                        || mount.getDestination().equals(wanted)
                        || mount.getSource().equals(wanted));
    }

    private static boolean hasNetwork(String wanted, ContainerRecord record) {
        return record.getHostConfig().getNetworkMode().equals(wanted)
                || record.getEndpointsMap().entrySet().stream()
                        .anyMatch(each -> each.getKey().equals(wanted)
                                || each.getValue().getNetworkId().startsWith(wanted));
    }

    private static boolean hasPort(String wanted, ContainerRecord record, boolean published) {
        int slash = wanted.indexOf('/');
        String protocol = slash < 0 ? "tcp" : wanted.substring(slash + 1);
        String range = slash < 0 ? wanted : wanted.substring(0, slash);
        int dash = range.indexOf('-');
        int first;
        int last;
        try {
            first = Integer.parseInt(dash < 0 ? range : range.substring(0, dash));
            last = dash < 0 ? first : Integer.parseInt(range.substring(dash + 1));
        } catch (NumberFormatException e) {
            throw new ApiException(400, "invalid port specification: \"" + wanted + "\"");
        }
        return ContainerJson.ports(record).stream().anyMatch(port -> {
            int number = published ? port.publicPort() : port.privatePort();
            return port.protocol().equals(protocol) && number >= first && number <= last && number > 0;
        });
    }
}
