package io.skep.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.EngineKind;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.Shell;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Two clusters of one manager and one worker each, identical except that one manager is Skep and the other is Docker
 * Engine. Both receive the same commands and must return the same results, apart from random IDs and timestamps.
 */
final class ComparisonClusters implements AutoCloseable {
    private static final Pattern WORD = Pattern.compile("'([^']*)'|(\\S+)");

    private final Lab skep;
    private final Lab docker;

    /** Creates the hosts and starts their engines, outside any swarm. All commands use that docker CLI. */
    ComparisonClusters(String cli) {
        skep = new Lab("opsk", cli);
        docker = new Lab("opdk", cli);
        CompletableFuture<Void> other = CompletableFuture.runAsync(
                () -> start(docker, docker.addNewerDocker(1), EngineKind.DOCKER), Thread::startVirtualThread);
        start(skep, skep.add(1), EngineKind.SKEP);
        other.join();
    }

    private static void start(Lab lab, LabHost manager, EngineKind engine) {
        manager.start(engine);
        LabHost worker = lab.add(2);
        worker.start(EngineKind.DOCKER);
        worker.load(lab.image());
    }

    /** Runs a command on both managers, and returns their identical result. */
    Shell.Result assertSameResult(String line) {
        return assertSameResult(1, line);
    }

    /**
     * Runs a command in both clusters, and returns their identical result.
     *
     * @param host the number of the target host in each cluster
     * @param line arguments of docker; {@code 'x y'} is one argument, and {@code {net}} and {@code {host}} are the
     *     prefixes of addresses and host names
     */
    Shell.Result assertSameResult(int host, String line) {
        CompletableFuture<Shell.Result> other =
                CompletableFuture.supplyAsync(() -> run(docker, host, line), Thread::startVirtualThread);
        Shell.Result actual = run(skep, host, line);
        Shell.Result expected = other.join();
        assertThat(actual.status() + "\n" + actual.out() + actual.err())
                .as(line)
                .isEqualTo(expected.status() + "\n" + expected.out() + expected.err());
        return actual;
    }

    /**
     * Returns the events that both clusters report since then, as "action map[attribute:value …]". Updates with no
     * attribute but the name are omitted, because the number of intermediate writes differs between implementations.
     */
    List<String> events(Instant since, String filters) {
        String line = "events --since " + since.getEpochSecond() + " --until "
                + Instant.now().plusSeconds(2).getEpochSecond() + " " + filters
                + " --format '{{.Type}} {{.Action}} {{.Actor.Attributes}}'";
        List<String> expected = significantEvents(run(docker, 1, line));
        assertThat(significantEvents(run(skep, 1, line))).as(line).isEqualTo(expected);
        return expected;
    }

    private static List<String> significantEvents(Shell.Result events) {
        return events.lines().stream()
                .filter(event -> !event.matches("\\w+ update map\\[name:\\S*]"))
                .toList();
    }

    /** Runs a command that must fail in both clusters with the same error, which contains the text. */
    void assertBothFail(String text, String line) {
        // Clients before 25 print their own "not found" message.
        String older = text.endsWith("not found") ? "No such " : text;
        assertThat(assertSameResult(line).expectFailure()).as(line).containsAnyOf(text, older);
    }

    /** Runs a command that must print this output in both clusters. */
    void assertBothPrint(String output, String line) {
        assertThat(assertSameResult(line).expect()).as(line).isEqualTo(output);
    }

    /** Repeats a command until it prints this output in both clusters. */
    void awaitOutput(String output, String line) {
        for (Lab lab : List.of(docker, skep)) {
            Await.untilPrintsOnly(() -> run(lab, 1, line), output);
        }
    }

    /** Joins each worker to its cluster. */
    void join() {
        for (Lab lab : List.of(docker, skep)) {
            String token =
                    lab.host(1).docker("swarm", "join-token", "-q", "worker").expect();
            lab.host(2)
                    .docker(
                            "swarm",
                            "join",
                            "--token",
                            token,
                            "--advertise-addr",
                            lab.host(2).address(),
                            lab.host(1).address() + ":2377")
                    .expect();
        }
        awaitOutput("Ready", "node ls --filter role=worker --format {{.Status}}");
    }

    /** Returns a Docker Engine that has the test images. */
    LabHost dockerWorker() {
        return docker.host(2);
    }

    LabHost skep() {
        return skep.host(1);
    }

    private static Shell.Result run(Lab lab, int host, String line) {
        List<String> arguments = new ArrayList<>();
        Matcher words = WORD.matcher(line.replace("{net}", lab.net()).replace("{host}", lab.prefix()));
        while (words.find()) {
            arguments.add(words.group(1) == null ? words.group(2) : words.group(1));
        }
        Shell.Result result = lab.host(host).docker(arguments.toArray(String[]::new));
        return new Shell.Result(
                result.command(), result.status(), normalize(lab, result.out()), normalize(lab, result.err()));
    }

    private static String normalize(Lab lab, String text) {
        return text.replaceAll("SWMTKN-1-[0-9a-z]{50}-[0-9a-z]{25}", "{token}")
                .replaceAll("SWMKEY-1-[0-9A-Za-z+/]{43}", "{key}")
                .replaceAll("\\b[0-9a-z]{25}\\b", "{id}")
                .replace(lab.net() + ".", "{net}.")
                .replace(lab.prefix(), "{host}")
                .replaceAll("\\d{4}-\\d\\d-\\d\\d[T ][0-9:.]+(Z| \\+0000 UTC)", "{time}");
    }

    @Override
    public void close() {
        try (docker) {
            skep.close();
        }
    }
}
