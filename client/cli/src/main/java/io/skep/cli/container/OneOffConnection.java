package io.skep.cli.container;

import io.skep.apitypes.service.OneOffReport;
import io.skep.apitypes.service.ServiceRoutes;
import io.skep.common.json.JsonView;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/** The connection that keeps a one-off task alive, and on which its manager reports its progress. */
final class OneOffConnection implements AutoCloseable {
    private static final Duration RENEWAL_INTERVAL = Duration.ofSeconds(10);
    private static final Duration REMOVAL_TIMEOUT = Duration.ofSeconds(10);

    /** Completes with the ID of the container, before that starts. */
    final CompletableFuture<String> prepared = new CompletableFuture<>();

    final CompletableFuture<Void> running = new CompletableFuture<>();

    /** Completes with the report that has an {@code ExitCode}, an {@code Error} or both. */
    final CompletableFuture<OneOffReport> ended = new CompletableFuture<>();

    private final UpgradedConnection connection;
    private final Thread reader;

    OneOffConnection(UpgradedConnection connection, Consumer<String> notices) {
        this.connection = connection;
        this.reader = Thread.ofPlatform().name("progress").daemon().start(() -> read(notices));
        Thread.ofPlatform().name("renewal").daemon().start(this::renew);
    }

    void start() {
        connection.send(new byte[] {'s'}, 1);
    }

    private void renew() {
        try {
            while (!reader.join(RENEWAL_INTERVAL)) {
                connection.send(new byte[] {'\n'}, 1);
            }
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
    }

    private void read(Consumer<String> notices) {
        IOException lost = new IOException(
                "lost the connection to the manager; the cluster stops the command and removes its container");
        try (BufferedReader lines =
                new BufferedReader(new InputStreamReader(connection.input(), StandardCharsets.UTF_8))) {
            for (String line = lines.readLine(); line != null; line = lines.readLine()) {
                OneOffReport report =
                        ServiceRoutes.RUN.response().read(JsonView.read(line.getBytes(StandardCharsets.UTF_8)));
                if (!report.error().isEmpty() || report.exitCode() != null) {
                    ended.complete(report);
                } else if (!report.waiting().isEmpty()) {
                    notices.accept(report.waiting());
                } else if (report.state().equals("running")) {
                    running.complete(null);
                } else if (!report.containerId().isEmpty()) {
                    prepared.complete(report.containerId());
                }
            }
        } catch (IOException e) {
            lost.initCause(e);
        } finally {
            ended.completeExceptionally(lost);
        }
    }

    /** Waits for the manager, which closes the connection once it has ordered the task's removal. */
    @Override
    public void close() throws InterruptedException {
        try (connection) {
            connection.endOutput();
            var _ = reader.join(REMOVAL_TIMEOUT);
        }
    }
}
