package io.skep.control.model;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.control.model.TaskSockets.Binding;
import io.skep.wire.ListeningSocket;
import io.skep.wire.Task;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class TaskSocketsTest {
    private static ListeningSocket tcp(String address, int port) {
        return ListeningSocket.newBuilder().setAddress(address).setPort(port).build();
    }

    @Test
    void distinguishesLoopbackFromReachablePorts() {
        TaskSockets sockets = new TaskSockets(List.of(
                tcp("", 80),
                tcp("127.0.0.1", 80),
                tcp("::1", 9000),
                tcp("", 53).toBuilder().setUdp(true).build()));

        assertThat(sockets.binding(80)).isEqualTo(Binding.REACHABLE);
        assertThat(sockets.binding(9000)).isEqualTo(Binding.LOOPBACK);
        assertThat(sockets.binding(53)).isEqualTo(Binding.NONE);
        assertThat(sockets.describe()).isEqualTo("listens on 80/tcp, 127.0.0.1:80/tcp, [::1]:9000/tcp, 53/udp");
    }

    @Test
    void describesNoSocketAndManySockets() {
        assertThat(new TaskSockets(List.of()).describe()).isEqualTo("listens on no port");
        assertThat(new TaskSockets(IntStream.range(1, 12)
                                .mapToObj(port -> tcp("", port))
                                .toList())
                        .describe())
                .endsWith("8/tcp and 3 more");
    }

    @Test
    void socketsAreUnknownWithoutAReport() {
        Task.Builder task = Task.newBuilder();
        assertThat(TaskSockets.of(task.build())).isNull();

        task.getStatusBuilder().getContainerBuilder().getReachabilityBuilder().setSocketsUnknown(true);
        assertThat(TaskSockets.of(task.build())).isNull();

        task.getStatusBuilder().getContainerBuilder().getReachabilityBuilder().setSocketsUnknown(false);
        assertThat(TaskSockets.of(task.build())).isEqualTo(new TaskSockets(List.of()));
    }
}
