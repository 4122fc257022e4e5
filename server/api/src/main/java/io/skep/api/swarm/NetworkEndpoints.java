package io.skep.api.swarm;

import io.skep.api.http.Call;
import io.skep.api.http.Filters;
import io.skep.api.http.JsonIn;
import io.skep.api.http.JsonOut;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.api.json.NetworkJson;
import io.skep.api.json.NetworkStatusJson;
import io.skep.api.json.RecordJson;
import io.skep.apitypes.ApiException;
import io.skep.common.EngineException;
import io.skep.common.label.LabelTarget;
import io.skep.control.command.LabelSpelling;
import io.skep.control.model.CommandException;
import io.skep.control.model.ObjectLabels;
import io.skep.control.model.TaskStates;
import io.skep.engine.Engine;
import io.skep.engine.record.ConnectNetwork;
import io.skep.engine.record.CreateNetwork;
import io.skep.engine.record.DisconnectNetwork;
import io.skep.engine.record.NetworkRecord;
import io.skep.manager.ClusterAccess;
import io.skep.network.Networks;
import io.skep.operations.ClusterProvider;
import io.skep.operations.EngineProvider;
import io.skep.operations.ObjectLookup;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.wire.CreateNetworkRequest;
import io.skep.wire.Endpoint;
import io.skep.wire.Network;
import io.skep.wire.NetworkAttachment;
import io.skep.wire.NetworkSpec;
import io.skep.wire.RemoveNetworkRequest;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * {@code /networks}: swarm networks and the local engine's networks, as one list. As in Docker, a name or ID is
 * resolved among the local networks first.
 */
public final class NetworkEndpoints {
    private static final String PREDEFINED = "com.docker.swarm.predefined";

    private final ClusterProvider clusterProvider;
    private final EngineProvider engineProvider;

    public NetworkEndpoints(ClusterProvider clusterProvider, EngineProvider engineProvider) {
        this.clusterProvider = clusterProvider;
        this.engineProvider = engineProvider;
    }

    public void addTo(Router router) {
        router.add("GET", "/networks", this::list);
        router.add("GET", "/networks/{id...}", this::inspect);
        router.add("POST", "/networks/create", this::create);
        router.add("POST", "/networks/prune", this::prune);
        router.add("POST", "/networks/{id...}/connect", this::connect);
        router.add("POST", "/networks/{id...}/disconnect", this::disconnect);
        router.add("DELETE", "/networks/{id...}", this::remove);
    }

    private Reply list(Call call) {
        Filters filters = call.filters("dangling", "driver", "id", "label", "name", "scope", "type");
        for (String type : filters.get("type")) {
            if (!type.equals("custom") && !type.equals("builtin")) {
                throw new ApiException(400, "invalid filter: 'type'='" + type + "'");
            }
        }
        ClusterAccess cluster = clusterProvider.clusterOrNull();
        // Local networks are listed even if there is no swarm or it is unavailable.
        ClusterState state = cluster == null ? ClusterState.empty() : latestState(cluster);
        Set<String> used = filters.has("dangling") ? used(state) : Set.of();
        List<NetworkRecord> local = local().stream()
                .filter(network -> !isRemovedFromSwarm(network, state))
                .toList();
        // If this node has its own instance of a swarm network, show that instance.
        Set<String> made = local.stream().map(NetworkRecord::getId).collect(Collectors.toSet());
        List<Network> networks = ObjectLookup.list(
                state,
                Kind.NETWORK,
                network -> !isPredefined(network)
                        && !made.contains(network.getId())
                        && filters.matchesExactly("driver", driver(network))
                        && filters.matchesPattern("id", network.getId())
                        && filters.matchesPattern(
                                "name", network.getSpec().getAnnotations().getName())
                        && filters.matchesLabels(
                                "label", network.getSpec().getAnnotations().getLabelsMap())
                        && filters.matchesExactly("scope", "swarm")
                        && filters.matchesExactly("type", "custom")
                        && (!filters.has("dangling") || filters.flag("dangling") != used.contains(network.getId())));
        List<Consumer<JsonOut>> shown = new ArrayList<>();
        networks.forEach(network -> shown.add(out -> NetworkJson.write(out, network, null, call.version())));
        local.stream()
                .filter(network -> matches(filters, network))
                .forEach(network -> shown.add(out -> out.fields(
                        RecordJson.fields(network.toBuilder().clearContainers().build()))));
        return Reply.json(JsonOut.array(shown, (out, write) -> write.accept(out)));
    }

    /** Returns the local engine's networks; empty if this node has no engine. */
    private List<NetworkRecord> local() {
        Engine engine = engineProvider.engineOrNull();
        return engine == null ? List.of() : engine.networks().all();
    }

    /** Finds a network of this node's engine. */
    private Optional<NetworkRecord> local(String reference) {
        Engine engine = engineProvider.engineOrNull();
        if (engine == null) {
            return Optional.empty();
        }
        try {
            return Optional.of(engine.networks().inspect(reference))
                    .filter(network -> !isShadowed(network, reference))
                    .filter(network -> clusterProvider.clusterOrNull() == null
                            || !isRemovedFromSwarm(
                                    network, clusterProvider.cluster().localState()));
        } catch (EngineException e) {
            if (e.kind() == EngineException.Kind.NOT_FOUND) {
                return Optional.empty();
            }
            throw e;
        }
    }

    /** Whether a local network matches only by id prefix, while a swarm network has exactly that name. */
    private boolean isShadowed(NetworkRecord network, String reference) {
        ClusterAccess cluster = clusterProvider.clusterOrNull();
        return cluster != null
                && !network.getName().equals(reference)
                && !network.getId().equals(reference)
                && ObjectLookup.isExact(latestState(cluster), Kind.NETWORK, reference);
    }

    /**
     * Returns whether a network was removed from the swarm but still exists locally for stopping containers. Its name
     * is free for reuse, for example by a stack that is redeployed immediately.
     */
    private boolean isRemovedFromSwarm(NetworkRecord network, ClusterState state) {
        return clusterProvider.clusterOrNull() != null
                && network.getScope().equals("swarm")
                && state.networks().get(network.getId()) == null;
    }

    private static boolean matches(Filters filters, NetworkRecord network) {
        boolean builtIn = Networks.isPredefined(network);
        return filters.matchesExactly("driver", network.getDriver())
                && filters.matchesPattern("id", network.getId())
                && filters.matchesPattern("name", network.getName())
                && filters.matchesLabels("label", network.getLabelsMap())
                && filters.matchesExactly("scope", network.getScope())
                && filters.matchesExactly("type", builtIn ? "builtin" : "custom")
                && (!filters.has("dangling")
                        || filters.flag("dangling") == (!builtIn && network.getContainersCount() == 0));
    }

    private static ClusterState latestState(ClusterAccess cluster) {
        try {
            return cluster.read();
        } catch (CommandException e) {
            return cluster.isCatchingUp() ? ClusterState.empty() : cluster.localState();
        }
    }

    private static String driver(Network network) {
        return network.hasDriverState()
                ? network.getDriverState().getName()
                : network.getSpec().getDriverConfig().getName();
    }

    private static boolean isPredefined(Network network) {
        return "true".equals(network.getSpec().getAnnotations().getLabelsMap().get(PREDEFINED));
    }

    /** Returns the ids of networks that a service or a task is attached to. */
    private static Set<String> used(ClusterState state) {
        Set<String> used = new HashSet<>();
        for (Service service : state.services().values()) {
            service.getSpec().getNetworksList().forEach(network -> used.add(network.getTarget()));
            service.getSpec().getTask().getNetworksList().forEach(network -> used.add(network.getTarget()));
        }
        for (Task task : state.tasks().values()) {
            task.getNetworksList()
                    .forEach(attachment -> used.add(attachment.getNetwork().getId()));
        }
        return used;
    }

    private Reply inspect(Call call) {
        boolean verbose = call.flag("verbose");
        String input = call.path("id");
        String scope = call.query("scope");
        Optional<NetworkRecord> found =
                local(input).filter(network -> scope.isEmpty() || scope.equals(network.getScope()));
        ClusterAccess cluster = clusterProvider.clusterOrNull();
        boolean withStatus = !call.version().before(1, 52);
        if (found.isPresent()) {
            NetworkRecord network = found.get();
            return Reply.json(JsonOut.object(out -> {
                out.fields(RecordJson.fields(network));
                if (withStatus) {
                    NetworkStatusJson.write(
                            out, network, cluster == null ? ClusterState.empty() : cluster.localState());
                }
            }));
        }
        if (cluster == null || !(scope.isEmpty() || scope.equals("swarm"))) {
            throw new ApiException(404, "network " + input + " not found");
        }
        ClusterState state = cluster.read();
        Network network = ObjectLookup.find(state, Kind.NETWORK, input);
        List<NetworkJson.AttachedService> services = verbose ? services(state, network) : null;
        return Reply.json(JsonOut.object(out -> {
            NetworkJson.write(out, network, services, call.version());
            if (withStatus) {
                NetworkStatusJson.write(out, network, state);
            }
        }));
    }

    private static List<NetworkJson.AttachedService> services(ClusterState state, Network network) {
        List<NetworkJson.AttachedService> services = new ArrayList<>();
        for (Service service : ObjectLookup.list(state, Kind.SERVICE, any -> true)) {
            Map<Task, String> tasks = new LinkedHashMap<>();
            for (Task task : state.tasksOfService(service.getId())) {
                String address = addressOn(task, network);
                if (address != null
                        && task.getStatus().getState() == TaskState.RUNNING
                        && !TaskStates.isStoppedByUser(task)) {
                    tasks.put(task, address);
                }
            }
            String virtual = "";
            for (Endpoint.VirtualIP candidate : service.getEndpoint().getVirtualIpsList()) {
                if (candidate.getNetworkId().equals(network.getId())) {
                    virtual = withoutMask(candidate.getAddr());
                }
            }
            if (!virtual.isEmpty() || !tasks.isEmpty()) {
                services.add(new NetworkJson.AttachedService(service, virtual, tasks));
            }
        }
        return services;
    }

    private static @Nullable String addressOn(Task task, Network network) {
        for (NetworkAttachment attachment : task.getNetworksList()) {
            if (attachment.getNetwork().getId().equals(network.getId()) && attachment.getAddressesCount() > 0) {
                return withoutMask(attachment.getAddresses(0));
            }
        }
        return null;
    }

    private static String withoutMask(String address) {
        int slash = address.indexOf('/');
        return slash < 0 ? address : address.substring(0, slash);
    }

    private Reply create(Call call) {
        JsonIn in = call.json();
        String driver = in.text("Driver");
        boolean ofSwarm = in.text("Scope").equals("swarm") || driver.equals("overlay");
        if (!ofSwarm) {
            Engine engine = engineProvider.engineOrNull();
            if (engine == null) {
                throw new ApiException(
                        501,
                        "network driver \"" + (driver.isEmpty() ? "bridge" : driver)
                                + "\" requires a container engine, and this node has none; use --driver overlay for a swarm"
                                + " network");
            }
            ClusterAccess cluster = clusterProvider.clusterOrNull();
            Network taken =
                    cluster == null ? null : cluster.localState().networks().byName(in.text("Name"));
            if (taken != null
                    && !isPredefined(taken)
                    && taken.getSpec().getAnnotations().getName().equals(in.text("Name"))) {
                throw new ApiException(409, "network with name " + in.text("Name") + " already exists");
            }
            String made = engine.networks().create(RecordJson.read(call, CreateNetwork.getDefaultInstance()));
            return created(made, List.of());
        }
        NetworkSpec spec = NetworkJson.readSpec(in);
        String name = spec.getAnnotations().getName();
        if (clusterProvider.cluster().read().networks().byName(name) != null) {
            throw new ApiException(409, "network with name " + name + " already exists");
        }
        String id = clusterProvider
                .execute(command -> command.setCreateNetwork(
                        CreateNetworkRequest.newBuilder().setSpec(spec)))
                .getNetwork()
                .getId();
        return created(id, LabelSpelling.warnings(ObjectLabels.created(LabelTarget.NETWORK, spec.getAnnotations())));
    }

    private static Reply created(String id, List<String> warnings) {
        return Reply.json(201, JsonOut.object(out -> {
            out.text("Id", id);
            out.text("Warning", String.join("\n", warnings));
        }));
    }

    private Reply connect(Call call) {
        ConnectNetwork request = RecordJson.read(call, ConnectNetwork.getDefaultInstance());
        engineProvider
                .containers()
                .require(request.getContainer())
                .connections()
                .connect(reference(call), request.getEndpointConfig());
        return Reply.empty(200);
    }

    private Reply disconnect(Call call) {
        DisconnectNetwork request = RecordJson.read(call, DisconnectNetwork.getDefaultInstance());
        engineProvider
                .containers()
                .require(request.getContainer())
                .connections()
                .disconnect(reference(call));
        return Reply.empty(200);
    }

    /**
     * Returns the network's ID or name for the engine, which may not know a swarm network until a container attaches to
     * it.
     */
    private String reference(Call call) {
        String reference = call.path("id");
        if (clusterProvider.clusterOrNull() == null) {
            // On a worker the engine asks the managers for the name.
            return reference;
        }
        return local(reference)
                .map(NetworkRecord::getId)
                .orElseGet(
                        () -> swarmNetwork(reference).getSpec().getAnnotations().getName());
    }

    private Reply remove(Call call) {
        Optional<NetworkRecord> found = local(call.path("id"));
        if (found.isPresent() && (!found.get().getScope().equals("swarm") || clusterProvider.clusterOrNull() == null)) {
            engineProvider.engine().networks().remove(found.get().getId());
            return Reply.empty(204);
        }
        remove(swarmNetwork(call.path("id")));
        return Reply.empty(204);
    }

    private Network swarmNetwork(String reference) {
        if (clusterProvider.clusterOrNull() == null) {
            throw new ApiException(404, "network " + reference + " not found");
        }
        return ObjectLookup.find(clusterProvider.cluster().read(), Kind.NETWORK, reference);
    }

    private void remove(Network network) {
        clusterProvider.execute(command ->
                command.setRemoveNetwork(RemoveNetworkRequest.newBuilder().setNetworkId(network.getId())));
    }

    private Reply prune(Call call) {
        var wanted = call.filters("label", "label!", "until").prunePredicate();
        ClusterAccess cluster = clusterProvider.clusterOrNull();
        List<String> removed = new ArrayList<>();
        Engine engine = engineProvider.engineOrNull();
        if (engine != null) {
            removed.addAll(
                    engine.networks().prune(network -> wanted.test(network.getLabelsMap(), network.getCreated())));
        }
        if (cluster != null) {
            ClusterState state = cluster.read();
            Set<String> used = used(state);
            for (Network network : ObjectLookup.list(
                    state,
                    Kind.NETWORK,
                    candidate -> !isPredefined(candidate)
                            && !candidate.getSpec().getIngress()
                            && !used.contains(candidate.getId()))) {
                Map<String, String> labels = network.getSpec().getAnnotations().getLabelsMap();
                if (wanted.test(labels, network.getMeta().getCreatedAt())) {
                    remove(network);
                    removed.add(network.getSpec().getAnnotations().getName());
                }
            }
        }
        return Reply.json(JsonOut.object(out -> out.textsOrNull("NetworksDeleted", removed)));
    }
}
