package io.skep.provision.host;

import io.skep.common.json.JsonView;
import io.skep.http.ApiClient;
import io.skep.http.ApiRequest;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/** A container of a Docker Engine, which a restart of that engine stops. */
public record RunningContainer(String name, AfterRestart afterRestart) {
    /** The fate of a container when its engine restarts. */
    public enum AfterRestart {
        STARTED,
        /** It was started with {@code --rm}. */
        REMOVED,
        /** It belongs to a task. */
        REPLACED
    }

    public static List<RunningContainer> list(ApiClient api) throws IOException {
        List<RunningContainer> containers = new ArrayList<>();
        for (JsonView listed : api.list("/containers/json")) {
            JsonView container = api.find("/containers/" + ApiRequest.encode(listed.text("Id")) + "/json");
            if (container.has("Name")) {
                containers.add(new RunningContainer(container.text("Name").replaceFirst("^/", ""), fate(container)));
            }
        }
        return containers;
    }

    private static AfterRestart fate(JsonView container) {
        if (container.has("Config", "Labels", "com.docker.swarm.task.id")) {
            return AfterRestart.REPLACED;
        }
        return container.flag("HostConfig", "AutoRemove") ? AfterRestart.REMOVED : AfterRestart.STARTED;
    }
}
