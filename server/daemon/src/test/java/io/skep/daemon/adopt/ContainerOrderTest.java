package io.skep.daemon.adopt;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.common.json.JsonView;
import io.skep.http.DockerSnapshot;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Test;

class ContainerOrderTest {
    private static JsonView container(String service, String dependsOn, String networkMode) {
        return new JsonView(Map.of(
                "Id", service,
                "HostConfig", Map.of("NetworkMode", networkMode),
                "Config",
                        Map.of(
                                "Labels",
                                Map.of(
                                        DockerSnapshot.PROJECT_LABEL,
                                        "shop",
                                        DockerSnapshot.SERVICE_LABEL,
                                        service,
                                        "com.docker.compose.oneoff",
                                        "False",
                                        "com.docker.compose.depends_on",
                                        dependsOn))));
    }

    @Test
    void actsOnceOnEachAfterItsDependencies() throws Exception {
        List<String> done = new CopyOnWriteArrayList<>();
        ContainerOrder order = new ContainerOrder(
                List.of(
                        container("sidecar", "", "container:web"),
                        container("web", "gone:service_started:false,db:service_healthy:false", "bridge"),
                        container("db", "", "bridge")),
                ContainerOrder::needs,
                container -> done.add(container.text("Id")));

        order.run(container -> container.text("Id").equals("web"));
        assertThat(done).containsExactly("db", "web");
        order.run(_ -> true);
        assertThat(done).containsExactly("db", "web", "sidecar");
    }

    @Test
    void endsInACycleAndStopsAtAFailure() {
        List<String> tried = new CopyOnWriteArrayList<>();
        ContainerOrder order = new ContainerOrder(
                List.of(container("a", "b", ""), container("b", "a", "")), ContainerOrder::needs, container -> {
                    tried.add(container.text("Id"));
                    throw new IOException("stuck");
                });

        assertThatThrownBy(() -> order.run(_ -> true)).hasMessage("stuck");
        assertThat(tried).containsExactly("b");
    }
}
