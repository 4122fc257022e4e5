package io.skep.provision.adopt;

import io.skep.common.json.JsonView;
import io.skep.http.ApiRequest;
import io.skep.http.ApiStatusException;
import io.skep.http.JsonText;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * A manager's standalone containers that have a restart policy and need a swarm network.
 *
 * <p>dockerd tries to start them only once, at its own start, when an undo still has the node paused or locked. That
 * attempt must not happen: after it has timed out, the next start takes an address that the swarm has not allocated. So
 * the adoption suspends their restart policies, and the undo starts them.
 */
final class AttachedContainers {
    /** The names and restart policies by container ID, oldest first. */
    private static final String RECORD = "containers.json";

    private static final int NOT_MODIFIED = 304;
    private static final int NOT_FOUND = 404;

    private final AdoptionHost host;

    AttachedContainers(AdoptionHost host) {
        this.host = host;
    }

    /** Records and removes the restart policies. Docker must be running. */
    void suspend() throws IOException {
        Set<String> swarmNetworks = host.api().list("/networks").stream()
                .filter(network -> network.text("Scope").equals("swarm"))
                .map(network -> network.text("Name"))
                .collect(Collectors.toSet());
        Map<String, @Nullable Object> record = host.readJson(RECORD).fields();
        for (JsonView container : host.api().list("/containers/json").reversed()) {
            boolean attached = container.fields("NetworkSettings", "Networks").keySet().stream()
                            .anyMatch(swarmNetworks::contains)
                    || record.containsKey(
                            container.text("HostConfig", "NetworkMode").replace("container:", ""));
            if (attached && container.text("Labels", "com.docker.swarm.task.id").isEmpty()) {
                JsonView details = host.api().find(path(container.text("Id"), "json"));
                JsonView policy = details.at("HostConfig", "RestartPolicy");
                if (!List.of("", "no").contains(policy.text("Name"))) {
                    record.put(
                            container.text("Id"),
                            Map.of("Name", details.text("Name").substring(1), "RestartPolicy", policy.fields()));
                }
            }
        }
        if (!record.isEmpty()) {
            host.write(RECORD, JsonText.indented(record));
        }
        for (String id : record.keySet()) {
            setPolicy(id, Map.of("Name", "no"));
        }
    }

    /** Restores the restart policies and starts the containers. The node must be ready and active. */
    void resume(Consumer<String> warning) throws IOException {
        JsonView record = host.readJson(RECORD);
        for (String id : record.fields().keySet()) {
            if (!setPolicy(id, record.fields(id, "RestartPolicy"))) {
                continue;
            }
            try {
                host.api().send(ApiRequest.of("POST", path(id, "start")));
            } catch (ApiStatusException e) {
                if (e.status() != NOT_MODIFIED) {
                    warning.accept("failed to start container " + record.text(id, "Name") + " on " + host.name() + ": "
                            + e.getMessage() + "; fix that, and start or create it again");
                }
            }
        }
        host.delete(RECORD);
    }

    /** Returns false if the container has been removed. */
    private boolean setPolicy(String id, Map<String, ? extends @Nullable Object> policy) throws IOException {
        try {
            host.api().post(path(id, "update"), Map.of("RestartPolicy", policy));
            return true;
        } catch (ApiStatusException e) {
            if (e.status() != NOT_FOUND) {
                throw e;
            }
            return false;
        }
    }

    private static String path(String id, String operation) {
        return "/containers/" + ApiRequest.encode(id) + "/" + operation;
    }
}
