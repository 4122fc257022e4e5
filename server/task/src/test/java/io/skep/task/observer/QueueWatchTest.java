package io.skep.task.observer;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.network.kernel.NamespaceProbe;
import io.skep.network.kernel.NetworkNamespace;
import io.skep.network.kernel.ServerConnection;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Real sockets in a namespace of their own. Only the time is simulated. */
@Tag("privileged")
@Timeout(60)
final class QueueWatchTest {
    private final QueueWatch watch = new QueueWatch(Set.of(80));
    private final List<AutoCloseable> open = new ArrayList<>();
    private final Map<Long, Duration> firstSeen = new HashMap<>();
    private final NetworkNamespace namespace;
    private final NamespaceProbe probe;
    private final ServerSocket server;
    private Duration now = Duration.ZERO;
    private long clients;

    QueueWatchTest(@TempDir Path directory) throws IOException {
        namespace = NetworkNamespace.create(directory.resolve("task"));
        open.add(() -> NetworkNamespace.delete(directory.resolve("task")));
        probe = NamespaceProbe.open(namespace);
        server = namespace.run(() -> new ServerSocket(80, 4));
        open.addAll(List.of(probe, server));
    }

    @AfterEach
    void close() throws Exception {
        for (AutoCloseable each : open.reversed()) {
            each.close();
        }
    }

    private Socket connect(int bytes) throws IOException {
        Socket client = namespace.run(() -> new Socket(InetAddress.getLoopbackAddress(), 80));
        open.add(client);
        clients++;
        client.getOutputStream().write(new byte[bytes]);
        return client;
    }

    private Socket accept(int bytes) throws IOException {
        Socket accepted = server.accept();
        open.add(accepted);
        accepted.getInputStream().skipNBytes(bytes);
        return accepted;
    }

    private List<ServerConnection> connections(Set<Integer> ports, int limit) throws IOException {
        return probe.connections(ports, limit).stream()
                .map(each -> new ServerConnection(
                        each.id(),
                        each.port(),
                        each.accepted(),
                        each.abandoned(),
                        each.readBytes(),
                        each.unreadBytes(),
                        each.sentSegments(),
                        now.minus(firstSeen.computeIfAbsent(each.id(), _ -> now))))
                .toList();
    }

    /** Samples every 15 s, and returns the last verdict. */
    private String after(int seconds) throws IOException {
        for (int i = 0; i < seconds; i += 15) {
            now = now.plusSeconds(15);
            watch.sample(probe.sockets(false), this::connections, () -> clients, now);
        }
        return watch.stalled("task", now)
                .map(step -> step.getMessage() + " " + step.getDeadPortsList())
                .orElse("");
    }

    @Test
    void aDeadlockIsCertainOnceAClientGivesUp() throws IOException {
        Socket client = connect(10);
        assertThat(after(60)).isEmpty();
        assertThat(watch.isUndecided(now)).isTrue();
        assertThat(after(15)).endsWith("whose queue does not advance []");
        client.setSoLinger(true, 0);
        client.close();
        assertThat(after(15)).endsWith("whose queue does not advance [80]");
        accept(0);
        assertThat(after(15)).isEmpty();
    }

    @Test
    void unreadRequestsCountUntilAnotherClientIsServed() throws IOException {
        for (int i = 0; i < 3; i++) {
            connect(10).close();
            accept(0);
        }
        assertThat(after(75)).endsWith("does not read their requests [80]");
        connect(10).close();
        accept(10).close();
        assertThat(after(15)).isEmpty();
        assertThat(after(300)).as("the leaked connections").isEmpty();
    }

    @Test
    void unansweredRequestsCountOnlyWhenTheirClientsGiveUp() throws IOException {
        List<Socket> polling = List.of(connect(10), connect(10), connect(10));
        for (int i = 0; i < 3; i++) {
            accept(10);
        }
        assertThat(after(300)).isEmpty();
        for (Socket client : polling) {
            client.close();
        }
        assertThat(after(15)).endsWith("when they give up []");
    }

    @Test
    void aFullQueueThatAdvancesIsHealthy() throws IOException {
        for (int i = 0; i < 5; i++) {
            connect(10);
        }
        for (int i = 0; i < 10; i++) {
            assertThat(after(45)).isEmpty();
            accept(10).close();
            connect(10);
        }
    }

    @Test
    void idleConnectionsAndBackPressureAreHealthy() throws IOException {
        connect(0);
        accept(0);
        assertThat(after(300)).isEmpty();
        connect(30_000);
        accept(0);
        assertThat(after(300)).isEmpty();
        connect(10);
        assertThat(after(300)).isEmpty();
    }

    @Test
    void aServerForOneClientAtATimeIsNeverDead() throws IOException {
        connect(10);
        Socket session = accept(1);
        connect(10).close();
        for (int i = 0; i < 9; i++) {
            session.getInputStream().skipNBytes(1);
            assertThat(after(30)).isEmpty();
        }
        for (int i = 0; i < 9; i++) {
            session.getOutputStream().write(0);
            assertThat(after(30)).isEmpty();
        }
        assertThat(after(300)).endsWith("does not advance []");
    }

    @Test
    void aSlowConsumerThatAcceptsAtOnceIsHealthy() throws IOException {
        List<Socket> jobs = new ArrayList<>();
        for (int i = 0; i < 10; i++) {
            connect(10).close();
            jobs.add(accept(0));
        }
        for (Socket job : jobs) {
            assertThat(after(30)).isEmpty();
            job.getInputStream().skipNBytes(10);
            job.close();
        }
    }

    @Test
    void clientsOfAnotherPortDoNotHideUnreadRequests() throws IOException {
        for (int i = 0; i < 4; i++) {
            connect(10).close();
            accept(0);
            clients++;
            assertThat(after(15)).isEmpty();
        }
        assertThat(after(15)).endsWith("does not read their requests []");
        assertThat(after(60)).isEmpty();
    }
}
