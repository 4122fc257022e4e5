package io.skep.load;

import io.skep.certs.swarm.CertificateRequest;
import io.skep.certs.swarm.JoinToken;
import io.skep.wire.EngineDescription;
import io.skep.wire.NodeDescription;
import io.skep.wire.Platform;
import io.skep.wire.PluginDescription;
import io.skep.wire.Resources;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;

/**
 * All agents of a run. Its methods delegate to the agents' event loop and may block, so they must not be called from
 * it.
 */
final class AgentFleet implements AutoCloseable {
    private static final long NANO_CPUS = 4_000_000_000L;
    private static final long MEMORY_BYTES = 8L << 30;

    private final AgentChannels links = new AgentChannels();
    private final FleetStats seen = new FleetStats();
    private final List<LoadAgent> agents = new ArrayList<>();
    private final List<CertificateRequest> requests;
    private final JoinToken token;

    /**
     * Creates the agents and their keys, without joining them.
     *
     * @param managers assigned round-robin as each agent's first manager
     */
    AgentFleet(List<InetSocketAddress> managers, JoinToken token, int count, AgentSettings settings, long seed) {
        this.token = token;
        this.requests = IntStream.range(0, count)
                .parallel()
                .mapToObj(i -> CertificateRequest.generate())
                .toList();
        SplittableRandom seeds = new SplittableRandom(seed);
        for (int i = 0; i < count; i++) {
            RandomGenerator random = seeds.split();
            InetSocketAddress manager = managers.get(i % managers.size());
            agents.add(new LoadAgent(links, seen, settings, manager, describe(i), random));
        }
    }

    /** Returns the node description of Docker Engine on a four-core Debian 12 host. */
    private static NodeDescription describe(int number) {
        EngineDescription.Builder engine = EngineDescription.newBuilder().setEngineVersion("20.10.24+dfsg1");
        for (String log : List.of(
                "awslogs",
                "fluentd",
                "gcplogs",
                "gelf",
                "journald",
                "json-file",
                "local",
                "logentries",
                "splunk",
                "syslog")) {
            engine.addPlugins(PluginDescription.newBuilder().setType("Log").setName(log));
        }
        for (String network : List.of("bridge", "host", "ipvlan", "macvlan", "null", "overlay")) {
            engine.addPlugins(PluginDescription.newBuilder().setType("Network").setName(network));
        }
        engine.addPlugins(PluginDescription.newBuilder().setType("Volume").setName("local"));
        return NodeDescription.newBuilder()
                .setHostname(String.format("load%05d", number))
                .setPlatform(Platform.newBuilder().setArchitecture("x86_64").setOs("linux"))
                .setResources(Resources.newBuilder().setNanoCpus(NANO_CPUS).setMemoryBytes(MEMORY_BYTES))
                .setEngine(engine)
                .build();
    }

    /**
     * Joins a range of agents, and waits until each has a session and its assignments.
     *
     * @param from the first index, inclusive
     * @param to the last index, exclusive
     * @param parallel the number of concurrent joins
     */
    void join(int from, int to, int parallel) throws LoadException, InterruptedException {
        CompletableFuture<Void> all = new CompletableFuture<>();
        Progress progress = new Progress(from, to);
        links.loop().execute(() -> {
            for (int i = 0; i < Math.min(parallel, to - from); i++) {
                joinNext(progress, all);
            }
        });
        await(all);
    }

    /** The progress of a batch of joins. Confined to the agents' event loop. */
    private static final class Progress {
        final int end;
        int next;
        int left;

        Progress(int from, int to) {
            this.end = to;
            this.next = from;
            this.left = to - from;
        }
    }

    private void joinNext(Progress progress, CompletableFuture<Void> all) {
        if (progress.next == progress.end || all.isDone()) {
            return;
        }
        int number = progress.next++;
        var _ = agents.get(number).join(token, requests.get(number)).whenComplete((done, failure) -> {
            if (failure != null) {
                all.completeExceptionally(failure);
            } else if (--progress.left == 0) {
                all.complete(null);
            } else {
                joinNext(progress, all);
            }
        });
    }

    /** Returns a future that completes when the statistics meet a condition. */
    CompletableFuture<Void> when(Function<FleetStats, Boolean> reached) {
        BooleanSupplier check = () -> reached.apply(seen);
        CompletableFuture<Void> future = new CompletableFuture<>();
        links.loop().execute(() -> seen.when(check, future));
        return future;
    }

    /** Evaluates a function of the statistics on the agents' event loop. */
    <T> T query(Function<FleetStats, T> question) throws LoadException, InterruptedException {
        Supplier<T> answer = () -> question.apply(seen);
        return await(CompletableFuture.supplyAsync(answer, links.loop()));
    }

    private static <T> T await(CompletableFuture<T> future) throws LoadException, InterruptedException {
        try {
            return future.get();
        } catch (ExecutionException e) {
            Throwable cause = e.getCause();
            while (cause instanceof CompletionException && cause.getCause() != null) {
                cause = cause.getCause();
            }
            if (cause instanceof LoadException failure) {
                throw failure;
            }
            throw new IllegalStateException(cause);
        }
    }

    @Override
    public void close() {
        CompletableFuture.runAsync(() -> agents.forEach(LoadAgent::close), links.loop())
                .join();
        links.close();
    }
}
