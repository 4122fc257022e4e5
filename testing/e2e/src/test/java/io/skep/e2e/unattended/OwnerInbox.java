package io.skep.e2e.unattended;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.api.NotificationServers;
import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.proxy.ProxyLab;
import java.io.IOException;
import java.util.List;
import java.util.stream.Stream;

/** What the owner of {@link OrdersStack} receives through ntfy and by mail. */
final class OwnerInbox implements AutoCloseable {
    private final LabHost manager;
    private final NotificationServers servers;

    OwnerInbox(ProxyLab cluster) throws IOException, InterruptedException {
        this.manager = cluster.manager();
        this.servers =
                new NotificationServers(cluster.lab().state(), cluster.lab().gateway());
    }

    void subscribe(String... options) {
        manager.skep(servers.addNtfy(options)).expect();
        manager.skep(servers.addSmtp(options)).expect();
    }

    /** Checks that each channel got one message per failed commit, with its cause, and no other about the stack. */
    void assertOneMessageFor(List<String> commits) {
        Await.untilEquals(
                "all messages are delivered",
                OrdersStack.TIMEOUT,
                List.of(0L, 0L),
                () -> OrdersStack.get(manager, "/skep/notifications").list().stream()
                        .map(channel -> channel.number("Pending"))
                        .toList());
        for (List<String> messages : about("orders")) {
            assertThat(messages)
                    .zipSatisfy(
                            commits,
                            (message, commit) ->
                                    assertThat(message).contains(commit.substring(0, 7), "orders_migrate", "restored"));
        }
    }

    void awaitMessageAbout(String subject) {
        Await.until(
                "both channels report " + subject,
                OrdersStack.TIMEOUT,
                () -> about(subject).stream().noneMatch(List::isEmpty),
                () -> about("").toString());
    }

    /** Returns the messages of each channel. Others may be about this machine, such as its free space. */
    private List<List<String>> about(String subject) {
        return Stream.of(servers.ntfyMessages(), servers.mails())
                .map(channel -> channel.stream()
                        .map(message -> message.title() + "\n" + message.body())
                        .filter(text -> text.contains(subject))
                        .toList())
                .toList();
    }

    @Override
    public String toString() {
        return servers.ntfyMessages().toString();
    }

    @Override
    public void close() {
        servers.close();
    }
}
