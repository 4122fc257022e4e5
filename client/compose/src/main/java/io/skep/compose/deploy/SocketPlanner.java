package io.skep.compose.deploy;

import static io.skep.compose.deploy.SpecEdits.CONTAINER;
import static io.skep.compose.deploy.SpecEdits.TASK;

import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.common.volume.MountLabels;
import io.skep.compose.file.Diagnostics;
import io.skep.compose.spec.StackModel;
import io.skep.http.ApiRequest;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Keeps the services with container labels near their reader: a service such as Traefik that mounts the Docker socket,
 * and so sees only the containers of its node. It warns where they may run apart.
 *
 * <p>The reader is the service with the socket whose name or image has the labels' prefix, in this stack or else in
 * another. Failing that, it is the one that an adopted network names, or else this stack's first service with the
 * socket.
 */
final class SocketPlanner {
    private static final Pattern DESCRIPTIVE =
            Pattern.compile("(com\\.docker|io\\.skep|org\\.opencontainers|org\\.label-schema)\\..*");

    /** Shorter prefixes, such as com and org, name no program. */
    private static final int PREFIX_LENGTH_MIN = 4;

    private final StackApi api;
    private final Diagnostics diagnostics;
    private final StackModel stack;
    private final Map<String, DeployedService> deployed;

    /** Includes the deployed services that this deployment leaves as they are. */
    private final Map<String, JsonView> specs = new TreeMap<>();

    private final Set<String> labelled;

    SocketPlanner(StackApi api, StackModel stack, Map<String, DeployedService> deployed, Diagnostics diagnostics) {
        this.api = api;
        this.stack = stack;
        this.deployed = deployed;
        this.diagnostics = diagnostics;
        stack.services().forEach(service -> specs.put(service.name(), new JsonView(service.spec())));
        deployed.forEach((name, service) -> {
            if (stack.inactiveServices().contains(name)) {
                specs.put(name, service.spec());
            }
        });
        this.labelled = specs.keySet().stream()
                .filter(name -> prefixes(spec(name)).findAny().isPresent())
                .collect(Collectors.toCollection(HashSet::new));
    }

    private JsonView spec(String name) {
        return Objects.requireNonNull(specs.get(name));
    }

    /** Returns the labels to add, by the name of the service. */
    Map<String, Map<String, String>> plan() throws IOException {
        Set<String> adopted = new HashSet<>();
        String adoptedReader = "";
        for (StackModel.Network network : stack.networks()) {
            JsonView labels = api.find("/networks/" + ApiRequest.encode(network.name()) + "?scope=swarm")
                    .at("Labels");
            for (String name : labels.has(SkepLabel.ADOPTED.key()) ? attachedTo(network) : List.<String>of()) {
                adopted.add(name);
                if (labels.has(SkepLabel.NETWORK_READER.key()) && isProxied(name, network)) {
                    labelled.add(name);
                    adoptedReader = labels.text(SkepLabel.NETWORK_READER.key());
                }
            }
        }
        Map<String, Map<String, String>> labels = new HashMap<>(nearLabels(adoptedReader));
        String expose = SkepLabel.COMPOSE_EXPOSE.key();
        for (StackModel.Service service : stack.services()) {
            String name = service.name();
            DeployedService current = deployed.get(name);
            // Any other service keeps the names and the port by which its reader knows it.
            boolean exposes =
                    current == null ? adopted.contains(name) : current.spec().has("Labels", expose);
            if (exposes && !spec(name).has("Labels", expose)) {
                labels.computeIfAbsent(name, _ -> new HashMap<>())
                        .put(
                                expose,
                                String.join(",", service.origin().get("expose").texts()));
            }
        }
        return labels;
    }

    private List<String> attachedTo(StackModel.Network network) {
        return specs.keySet().stream()
                .filter(name -> spec(name).list(TASK, "Networks").stream()
                        .anyMatch(attachment -> attachment.text("Target").equals(network.name())))
                .toList();
    }

    /** A default rule or a variable needs no label, but the service has joined its proxy's network. */
    private boolean isProxied(String name, StackModel.Network network) {
        return labelled.contains(name) || (network.external() && !spec(name).has("Labels", SkepLabel.NEAR.key()));
    }

    private Map<String, Map<String, String>> nearLabels(String adoptedReader) throws IOException {
        JsonView reader = labelled.isEmpty() ? null : reader(adoptedReader).orElse(null);
        if (reader == null) {
            return Map.of();
        }
        if (reader.has(TASK)) {
            warn(reader);
        }
        return isGlobal(reader) ? Map.of() : labels(reader.text("Name"));
    }

    /** Returns the first words of the container labels that a reader may need. */
    private static Stream<String> prefixes(JsonView spec) {
        Map<String, String> own = spec.texts("Labels");
        if (own.getOrDefault(SkepLabel.NEAR.key(), "unset").isBlank()) {
            return Stream.empty();
        }
        // A reader in swarm mode takes the service's labels from the manager instead.
        Set<String> readElsewhere = prefixes(own).collect(Collectors.toSet());
        return prefixes(spec.texts(TASK, CONTAINER, "Labels")).filter(prefix -> !readElsewhere.contains(prefix));
    }

    private static Stream<String> prefixes(Map<String, String> labels) {
        return labels.keySet().stream()
                .filter(key -> !DESCRIPTIVE.matcher(key).matches())
                .map(key -> key.split("[._]", 2)[0].toLowerCase(Locale.ROOT));
    }

    private Optional<JsonView> reader(String adoptedReader) throws IOException {
        Set<String> programs = labelled.stream()
                .flatMap(name -> prefixes(spec(name)))
                .filter(prefix -> prefix.length() >= PREFIX_LENGTH_MIN)
                .collect(Collectors.toSet());
        Optional<JsonView> named = named(specs.values().stream(), programs);
        if (named.isEmpty() && !programs.isEmpty()) {
            named = named(
                    api.get("/services").list().stream()
                            .map(service -> service.at("Spec"))
                            .filter(spec -> !specs.containsKey(spec.text("Name")))
                            .sorted(Comparator.comparing(spec -> spec.text("Name"))),
                    programs);
        }
        if (named.isEmpty() && !adoptedReader.isEmpty()) {
            // It may be a standalone container, or a service that the adoption has yet to create.
            return Optional.of(specs.getOrDefault(adoptedReader, new JsonView(Map.of("Name", adoptedReader))));
        }
        return named.or(() -> specs.values().stream()
                .filter(SocketPlanner::mountsSocket)
                .min(Comparator.comparing(SocketPlanner::isGlobal)));
    }

    private static Optional<JsonView> named(Stream<JsonView> candidates, Set<String> programs) {
        return candidates
                .filter(SocketPlanner::mountsSocket)
                .filter(spec -> Stream.of((spec.text("Name") + " " + spec.text(TASK, CONTAINER, "Image"))
                                .toLowerCase(Locale.ROOT)
                                .split("[^a-z0-9]+", -1))
                        .anyMatch(programs::contains))
                .findFirst();
    }

    private static boolean mountsSocket(JsonView spec) {
        return !DeployedService.mode(spec).endsWith("Job")
                && !isInSwarmMode(spec)
                && mounts(spec)
                        .filter(mount -> mount.text("Type").equals("bind"))
                        .anyMatch(mount -> MountLabels.isDockerSocket(mount.text("Source"), mount.text("Target")));
    }

    /** Whether Traefik's options make it read services, on whichever node they run. */
    private static boolean isInSwarmMode(JsonView spec) {
        String options = Stream.of("Args", "Env")
                .flatMap(field -> spec.strings(TASK, CONTAINER, field).stream())
                .map(option -> option.toLowerCase(Locale.ROOT).replace('_', '.'))
                .filter(option -> !option.endsWith("=false"))
                .collect(Collectors.joining(" "));
        return options.contains("providers.docker.swarmmode")
                || (options.contains("providers.swarm") && !options.contains("providers.docker"));
    }

    private static Stream<JsonView> mounts(JsonView spec) {
        return spec.list(TASK, CONTAINER, "Mounts").stream();
    }

    private static boolean isGlobal(JsonView spec) {
        return DeployedService.mode(spec).startsWith("Global");
    }

    private static List<String> constraints(JsonView spec) {
        return spec.strings(TASK, "Placement", "Constraints").stream()
                .map(constraint -> constraint.strip().replaceFirst("\\s*([=!]=)\\s*", "$1"))
                .toList();
    }

    /** The first service is placed before the others exist, so each gets the constraints and host paths of all. */
    private Map<String, Map<String, String>> labels(String reader) {
        Set<String> group = group(reader);
        String constraints = group.stream()
                .flatMap(name -> constraints(spec(name)).stream())
                .distinct()
                .sorted()
                .collect(Collectors.joining(","));
        Set<String> paths = group.stream()
                .map(this::spec)
                .filter(spec -> MountLabels.locatesBinds(spec.texts("Labels")))
                .flatMap(SocketPlanner::dataPaths)
                .collect(Collectors.toCollection(TreeSet::new));
        Map<String, Map<String, String>> byService = new HashMap<>();
        for (String name : group) {
            Map<String, String> labels = new LinkedHashMap<>();
            labels.put(SkepLabel.NEAR.key(), reader);
            if (!constraints.isEmpty()) {
                labels.put(SkepLabel.NEAR_CONSTRAINTS.key(), constraints);
            }
            Set<String> near = new TreeSet<>(paths);
            dataPaths(spec(name)).forEach(near::remove);
            if (!near.isEmpty()) {
                near.addAll(MountLabels.entries(spec(name).texts("Labels"), SkepLabel.BINDS_NEAR.key()));
                labels.put(SkepLabel.BINDS.key(), MountLabels.LOCATE);
                labels.put(SkepLabel.BINDS_NEAR.key(), String.join(",", near));
            }
            byService.put(name, labels);
        }
        return byService;
    }

    /**
     * Returns the reader, the labelled services, and those that could draw one of them to another node. It omits the
     * services whose file names another service to be near.
     */
    private Set<String> group(String reader) {
        Map<String, List<String>> byTie = new HashMap<>();
        specs.forEach((name, spec) -> ties(spec)
                .forEach(tie ->
                        byTie.computeIfAbsent(tie, _ -> new ArrayList<>()).add(name)));
        Deque<String> open = new ArrayDeque<>(List.of(reader));
        open.addAll(labelled);
        Set<String> group = new TreeSet<>();
        while (!open.isEmpty()) {
            String name = open.remove();
            JsonView spec = specs.get(name);
            if (spec != null
                    && !isGlobal(spec)
                    && spec.texts("Labels")
                            .getOrDefault(SkepLabel.NEAR.key(), reader)
                            .equals(reader)
                    && group.add(name)) {
                ties(spec).forEach(tie -> open.addAll(Objects.requireNonNullElse(byTie.remove(tie), List.of())));
            }
        }
        return group;
    }

    /** Services that have one of these in common run on one node. */
    private static Stream<String> ties(JsonView spec) {
        return Stream.of(
                        dataPaths(spec),
                        mounts(spec)
                                .filter(mount -> mount.text("Type").equals("volume")
                                        && !mount.at("VolumeOptions", "Labels").has(SkepLabel.FILES.key()))
                                .map(mount -> mount.text("Source")),
                        Stream.of("service:" + spec.text("Name"), spec.text("Labels", SkepLabel.NETWORK_MODE.key())))
                .flatMap(each -> each)
                .filter(tie -> !tie.isEmpty() && !tie.equals("none"));
    }

    private static Stream<String> dataPaths(JsonView spec) {
        return mounts(spec)
                .filter(mount -> mount.text("Type").equals("bind") && !mount.flag("BindOptions", "CreateMountpoint"))
                .map(mount -> mount.text("Source"))
                .filter(path -> path.startsWith("/")
                        && !path.contains(",")
                        && !path.contains("{{")
                        && !MountLabels.isSystemPath(path))
                .map(MountLabels::normalized);
    }

    private void warn(JsonView reader) throws IOException {
        String name = reader.text("Name");
        Set<String> readerNodes = nodes(
                specs.containsKey(name)
                        ? tasks(name)
                        : api.get("/tasks" + ApiRequest.filters(Map.of("service", List.of(name))))
                                .list());
        for (StackModel.Service service : stack.services()) {
            String problem = service.name().equals(name) || !labelled.contains(service.name())
                    ? ""
                    : problem(spec(service.name()), nodes(tasks(service.name())), reader, readerNodes);
            if (!problem.isEmpty()) {
                diagnostics.warning(
                        service.origin().get("labels"),
                        name + " reads container labels through the Docker socket, which shows only the containers of"
                                + " its node, but " + problem);
            }
        }
    }

    private static String problem(JsonView spec, Set<String> nodes, JsonView reader, Set<String> readerNodes) {
        if (isGlobal(spec) || DeployedService.mode(spec).endsWith("Job")) {
            return "";
        } else if (isGlobal(reader)) {
            boolean balanced = reader.list("EndpointSpec", "Ports").stream()
                    .anyMatch(port -> !port.text("PublishMode").equals("host"));
            return balanced ? "it gets requests on every node; give it one replica instead of the mode global" : "";
        } else if (!nodes.isEmpty() && !readerNodes.isEmpty()) {
            return Collections.disjoint(nodes, readerNodes)
                    ? "this service runs on another; move its volumes there, and run: skep restart " + spec.text("Name")
                    : "";
        }
        boolean placed = !readerNodes.isEmpty() || !constraints(reader).isEmpty();
        return placed && !constraints(reader).containsAll(constraints(spec))
                ? "this service's constraints may exclude that node; give both the same constraints"
                : "";
    }

    private List<JsonView> tasks(String name) {
        DeployedService service = deployed.get(name);
        return service == null ? List.of() : service.tasks();
    }

    private static Set<String> nodes(Collection<JsonView> tasks) {
        return tasks.stream()
                .filter(task -> DeployedService.state(task).equals("running"))
                .map(task -> task.text("NodeID"))
                .collect(Collectors.toSet());
    }
}
