package io.skep.e2e.stack;

import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabRegistry;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/** A Docker Engine, two Skep clusters and a registry, for comparing {@code skep compose} with Docker Compose. */
final class ComposeLab implements AutoCloseable {
    static final Path HOME = Path.of(System.getProperty("skep.home"));
    static final Path DATA = HOME.resolve("testing/e2e/src/test/data/compose");
    static final String LEAK_DETECTION = "SKEP_LEAK_DETECTION";

    private final Lab lab;
    private final LabRegistry registry;
    private final ComposeImages images;
    private final List<ComposeSeat> seats;

    /** Creates the hosts, without their engines. */
    ComposeLab(String name, String... hostOptions) throws IOException {
        lab = new Lab(name);
        LabHost docker = lab.addNewerDocker(1, hostOptions);
        LabHost node = lab.add(2, hostOptions);
        List<LabHost> cluster = List.of(lab.add(3, hostOptions), lab.add(4, hostOptions));
        registry = new LabRegistry(lab);
        images = new ComposeImages(lab, registry);
        seats = List.of(
                new ComposeSeat(ComposeSeat.COMPOSE, lab, registry, List.of(docker)),
                new ComposeSeat(ComposeSeat.NODE, lab, registry, List.of(node)),
                new ComposeSeat(ComposeSeat.LAPTOP, lab, registry, cluster));
    }

    static Path composeProgram() {
        return Path.of(System.getProperty("skep.newer.docker")).resolveSibling("docker-compose/bin/docker-compose");
    }

    void start() {
        atOnce(seats, seat -> seat.start(List.of()));
    }

    /** Starts the engines without the tests' detection of leaked buffers, which is slow. */
    void startForBenchmark() {
        atOnce(seats, seat -> seat.start(List.of("env", "-u", LEAK_DETECTION)));
    }

    /** Returns the seats, Compose's first. */
    List<ComposeSeat> seats() {
        return seats;
    }

    ComposeImages images() {
        return images;
    }

    /** Applies a function to all items in parallel, and returns the results in their order. */
    static <T, R> List<R> atOnce(List<T> items, Function<T, R> function) {
        List<CompletableFuture<R>> results = items.stream()
                .map(item ->
                        CompletableFuture.supplyAsync(() -> function.apply(item), task -> new Thread(task).start()))
                .toList();
        CompletableFuture.allOf(results.toArray(CompletableFuture<?>[]::new)).join();
        return results.stream().map(CompletableFuture::join).toList();
    }

    static void log(String line) {
        System.out.println(Instant.now().truncatedTo(ChronoUnit.SECONDS) + " " + line);
    }

    /** Saves the log of each engine, and what each seat's commands printed. */
    void saveLogs(Path directory) throws IOException {
        Files.createDirectories(directory);
        for (LabHost host : lab.hosts()) {
            Files.copy(host.log(), directory.resolve(host.name() + ".log"), StandardCopyOption.REPLACE_EXISTING);
        }
        for (ComposeSeat seat : seats) {
            Files.copy(seat.transcript(), directory.resolve(seat.name() + ".txt"), StandardCopyOption.REPLACE_EXISTING);
        }
    }

    @Override
    public void close() throws InterruptedException {
        try (lab) {
            registry.close();
        }
    }
}
