package io.skep.e2e.unattended;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.skep.api.NotificationServers;
import io.skep.api.NotificationServers.Received;
import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.EngineKind;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;

/** Takes three managers through a failing channel, the death of their leader and the loss of their quorum. */
@EnabledIfSystemProperty(
        named = "skep.unattended.faults",
        matches = "true",
        disabledReason = "bin/test --long unattended-faults runs it")
class NotificationFaultsTest {
    private static final Duration TIMEOUT = Duration.ofMinutes(3);
    private static final String DELAY = "--delay=15s";

    private final Lab lab = new Lab("notifyf");
    private final AtomicInteger heartbeats = new AtomicInteger();
    private final AtomicBoolean hookWorks = new AtomicBoolean();
    private final List<String> hookMessages = new CopyOnWriteArrayList<>();

    @AfterEach
    void close() {
        lab.close();
    }

    @Test
    void reportsEachCauseOnce() throws Exception {
        LabSwarm swarm = LabSwarm.form(lab, EngineKind.SKEP, 3, 0);
        LabHost leader = swarm.leader(swarm.managers().getFirst());
        List<LabHost> others =
                swarm.managers().stream().filter(host -> host != leader).toList();
        LabHost survivor = others.getFirst();

        HttpServer receiver = HttpServer.create(new InetSocketAddress(lab.gateway(), 0), 0, "/", this::receive);
        receiver.start();
        try (NotificationServers servers = new NotificationServers(lab.state(), lab.gateway())) {
            String url = "http://" + lab.gateway() + ":" + receiver.getAddress().getPort();
            survivor.skep(servers.addNtfy(DELAY)).expect();
            survivor.skep(servers.addSmtp(DELAY)).expect();
            survivor.skep("notify", "add", "hook", "webhook", url + "/hook", DELAY)
                    .expect();
            survivor.skep("notify", "add", "monitor", "heartbeat", url + "/ping")
                    .expect();
            swarm.createService(survivor, "web", "--constraint=node.hostname==nowhere");
            awaitMessage(servers, "service web: 0/1 tasks running");
            awaitMessage(servers, "channel hook: failed to send");
            assertThat(survivor.skep("status").out()).contains("HTTP status 503", "skep notify test hook");
            awaitEmptyOutboxes(survivor, 3);

            leader.kill();
            hookWorks.set(true);
            awaitMessage(servers, "Resolved: channel hook");
            awaitMessage(servers, "node " + leader.name());
            assertThat(hookMessages)
                    .filteredOn(json -> json.contains("service web"))
                    .hasSize(1);
            survivor.docker("service", "rm", "web").expect();
            awaitMessage(servers, "Resolved: service web");

            awaitEmptyOutboxes(survivor, 4);

            // As after a power cut from which only one manager returns.
            others.forEach(LabHost::kill);
            int beats = heartbeats.get();
            survivor.restart();
            awaitMessage(servers, "node " + survivor.name() + ": no quorum");
            assertThat(heartbeats).hasPositiveValue().hasValue(beats);

            others.getLast().restart();
            awaitMessage(servers, "Resolved: node " + survivor.name() + ": no quorum");
            Await.until("a heartbeat", TIMEOUT, () -> heartbeats.get() > beats, heartbeats::toString);
            leader.restart();
            awaitMessage(servers, "Resolved: node " + leader.name());

            assertThat(servers.ntfyMessages()).hasSize(8);
            assertThat(servers.mails()).hasSize(8);
            for (LabHost host : lab.hosts()) {
                assertThat(Files.readString(host.log()))
                        .doesNotContain(NotificationServers.TOPIC, NotificationServers.PASSWORD);
            }
        } finally {
            receiver.stop(0);
        }
    }

    /** A leader that dies before it has recorded a delivery causes a duplicate. */
    private static void awaitEmptyOutboxes(LabHost manager, long count) {
        Await.untilEquals(
                "empty outboxes",
                TIMEOUT,
                count,
                () -> Pattern.compile("\"Pending\":0")
                        .matcher(manager.skep("notify", "ls", "--format=json").expect())
                        .results()
                        .count());
    }

    private void receive(HttpExchange exchange) throws IOException {
        try (exchange) {
            String body = new String(exchange.getRequestBody().readAllBytes(), StandardCharsets.UTF_8);
            boolean accepted = body.isEmpty() || hookWorks.get();
            if (body.isEmpty()) {
                heartbeats.incrementAndGet();
            } else if (accepted) {
                hookMessages.add(body);
            }
            exchange.sendResponseHeaders(accepted ? 200 : 503, -1);
        }
    }

    private static void awaitMessage(NotificationServers servers, String title) {
        for (Supplier<List<Received>> inbox :
                List.<Supplier<List<Received>>>of(servers::mails, servers::ntfyMessages)) {
            Await.until(
                    title,
                    TIMEOUT,
                    () -> inbox.get().stream()
                            .anyMatch(message -> message.title().startsWith(title)),
                    () -> inbox.get().toString());
        }
    }
}
